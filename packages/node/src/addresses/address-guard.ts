/**
 * Keeps one floating address with the node that serves it, when the nodes cannot settle that among themselves. A state
 * machine without I/O, which probes and announces by ARP or neighbor discovery. `DESIGN.md` explains the rules.
 *
 * Any kernel that has the address *answers* a probe, even on a hung machine. Only a running daemon *announces* it. So an
 * answer keeps a doubtful node from taking the address, but a holder gives it up only after an announcement.
 */
import type { AddressContest, AddressHold } from '@systole/cib';

/**
 * How sure this node can be that no other partition serves the address.
 *
 * - `exclusive`: it has quorum, and no other partition can.
 * - `peerDeaf`: it receives heartbeats from one lost member, which has stopped receiving.
 * - `shared`: it has quorum as one half of a pair, and the other half may have it too.
 * - `uncertain` and `none`: its quorum is in doubt, or lost. A node that cannot send has `none` too.
 */
export type Authority = 'exclusive' | 'peerDeaf' | 'shared' | 'uncertain' | 'none';

export interface AddressSituation {
  readonly authority: Authority;
  /** The address allows duplicates, so neither quorum nor fencing keeps it on one node. */
  readonly mayYield: boolean;
  /** This node's copy. It is `changing` during a start, stop or move. */
  readonly copy: 'none' | 'changing' | 'active';
  /** Another member of this partition has the address, so the DC decides where it stays. */
  readonly isOnMember: boolean;
  readonly isMemberMissing: boolean;
  /** A missing member has been neither fenced nor shut down. */
  readonly isMemberLost: boolean;
  readonly hasLink: boolean;
  /** This node's position among the configured ones, which breaks ties. */
  readonly position: number;
}

/** A packet in which another host claims the address. */
export interface AddressClaim {
  readonly kind: 'answer' | 'announcement';
  readonly hardware: string;
}

/** `announce` sends one announcement, `announceAgain` repeats those of a start, and `silence` cancels them. */
export type AddressAction = 'probe' | 'announce' | 'announceAgain' | 'silence';

/** The address is free after this many unanswered probes in a row, at this interval. */
const probesToTake = 3;
const probeIntervalMs = 100;
/** The interval of the probes once the result is known. */
const recheckIntervalMs = 500;
/** For this long after its start or the return of its link, half of a pair may simply not have found its peer yet. */
const cautionMs = 10_000;
/** Two nodes that have yielded to each other retry this many probes apart for each position. */
const probesPerPosition = 10;

/** A node that has released a contested address gives the other this many more probes to take it. */
const probesToHandOver = 50;

/** While a member is missing, the holder probes for a duplicate at this interval. */
const patrolIntervalMs = 1000;
/** A holder that may be the wrong one announces only after this many answers, so that the right one goes first. */
const answersToChallenge = 3;

/** A conflict is over after this long without an announcement by the other host. */
const conflictEndMs = 3000;
const defenseIntervalMs = 100;
/** How long a holder waits for the answer that confirms an announcement. */
const confirmationMs = 250;
/** A node that has had the address for less than this is the intruder in a conflict. */
const newcomerMs = 3000;
/** How long a holder defends the address in one conflict. The one with more authority outlasts the other. */
const defenseMs: Readonly<Record<Authority, number>> = {
  exclusive: 15_000,
  peerDeaf: 4000,
  shared: 1500,
  uncertain: 1500,
  none: 0,
};

export class AddressGuard {
  #situation: AddressSituation;
  #hold: AddressHold | undefined;
  #cautiousUntil: number;
  #probeAt = Infinity;
  /** The probes sent since another host last claimed the address. */
  #probes = 0;
  /** The hardware address of the host that this node leaves the address to. */
  #rival: string | undefined;
  #yielded: { readonly at: number; readonly authority: Authority } | undefined;
  #heldSince = -Infinity;
  #contest: AddressContest | undefined;
  /** The holder's consecutive probes that were answered. */
  #answers = 0;
  #conflict: { readonly since: number; readonly lastAt: number } | undefined;
  #confirmBy = Infinity;
  #announceAt = Infinity;
  #announcedAt = -Infinity;

  constructor(situation: AddressSituation, now: number) {
    this.#situation = situation;
    this.#cautiousUntil = now + cautionMs;
  }

  /** Why the address must not run on this node, if that is so. */
  get hold(): AddressHold | undefined {
    return this.#hold;
  }

  get contest(): AddressContest | undefined {
    return this.#contest;
  }

  /** When `step` must be called again, even if nothing changes. */
  get wakeAt(): number {
    return Math.min(this.#probeAt, this.#confirmBy, this.#announceAt);
  }

  /** How promptly other hosts' claims are needed. */
  get attention(): 'none' | 'idle' | 'urgent' {
    if (this.#probeAt < Infinity || this.#conflict !== undefined) return 'urgent';
    return this.#isHolder ? 'idle' : 'none';
  }

  /** Checked just before a start, which the DC may have ordered without knowing of the hold. */
  mayStart(situation: AddressSituation, now: number): boolean {
    return !this.#mustAsk(situation, now) || this.#isFree(now);
  }

  step(situation: AddressSituation, now: number, claim?: AddressClaim): readonly AddressAction[] {
    const before = this.#situation;
    this.#situation = situation;
    const { authority, mayYield, copy, isOnMember, hasLink } = situation;
    if (!hasLink || !before.hasLink) this.#cautiousUntil = now + cautionMs;
    if (authority === 'exclusive' || !mayYield) this.#hold = this.#rival = this.#yielded = undefined;
    // A fenced peer cannot take the address over. If it boots and is still cut off, it may contest it again.
    const isRivalGone = !situation.isMemberMissing || (before.isMemberLost && !situation.isMemberLost);
    if (authority === 'exclusive' || !mayYield || isRivalGone) this.#contest = undefined;
    else if (this.#isHolder && claim?.kind === 'announcement') this.#contest = 'contested';
    else if (copy === 'active' && this.#contest === 'unclaimed') this.#contest = undefined;
    // After a restart of the daemon or a refresh, the node learns late that it has had the address all along.
    if (copy === 'active' && before.copy !== 'active') this.#hold = undefined;
    if (copy !== before.copy || hasLink !== before.hasLink) this.#restart(now);
    if (now - (this.#conflict?.lastAt ?? now) > conflictEndMs) this.#conflict = undefined;
    if (copy === 'none') return this.#ask(now, claim);
    if (!this.#isHolder) {
      this.#restart(now);
      return [];
    }
    // Clients may have followed the copy that the DC has just stopped.
    const hasPrevailed = before.isOnMember && !isOnMember && before.copy === 'active';
    return [...(hasPrevailed ? (['announceAgain'] as const) : []), ...this.#defend(now, claim)];
  }

  get #isHolder(): boolean {
    const { copy, isOnMember, hasLink } = this.#situation;
    return copy === 'active' && !isOnMember && hasLink && this.#hold === undefined;
  }

  #restart(now: number): void {
    [this.#probeAt, this.#confirmBy, this.#announceAt] = [Infinity, Infinity, Infinity];
    this.#conflict = undefined;
    this.#answers = 0;
    // A start is judged by the probes that preceded it.
    if (this.#situation.copy !== 'changing') this.#probes = 0;
    else this.#heldSince = now;
  }

  #mustAsk({ authority, mayYield, isOnMember }: AddressSituation, now: number): boolean {
    if (!mayYield || isOnMember || authority === 'exclusive') return false;
    if (authority === 'none' || authority === 'uncertain' || now < this.#cautiousUntil || this.#contest === 'contested')
      return true;
    // A deaf peer still answers ARP, so it is challenged, but only once.
    return this.#rival !== undefined && (authority === 'shared' || this.#yielded?.authority === 'peerDeaf');
  }

  /** One more probe than required has been sent, so each of those had its full interval for an answer. */
  #isFree(now: number): boolean {
    const hasJustYielded = now - (this.#yielded?.at ?? -Infinity) < cautionMs;
    const backoff = hasJustYielded ? probesPerPosition * this.#situation.position : 0;
    return this.#probes > probesToTake + (this.#contest === 'contested' ? probesToHandOver : backoff);
  }

  #ask(now: number, claim: AddressClaim | undefined): readonly AddressAction[] {
    if (!this.#mustAsk(this.#situation, now)) {
      [this.#hold, this.#rival, this.#probes, this.#probeAt] = [undefined, undefined, 0, Infinity];
      return [];
    }
    if (claim !== undefined) {
      [this.#rival, this.#probes, this.#probeAt] = [claim.hardware, 0, now + recheckIntervalMs];
      this.#contest = undefined;
    }
    const isDue = this.#situation.hasLink && (this.#probeAt <= now || this.#probeAt === Infinity);
    if (isDue) {
      this.#probes += 1;
      this.#probeAt = now + (this.#isFree(now) ? recheckIntervalMs : probeIntervalMs);
    }
    if (this.#isFree(now) && this.#contest === 'contested') this.#contest = 'unclaimed';
    if (this.#isFree(now)) this.#hold = this.#rival = undefined;
    else this.#hold = this.#rival === undefined ? { kind: 'asking' } : { kind: 'served', hardware: this.#rival };
    return isDue ? ['probe'] : [];
  }

  #defend(now: number, claim: AddressClaim | undefined): readonly AddressAction[] {
    const { authority, mayYield, isMemberMissing } = this.#situation;
    // An address that must be exclusive is about to be stopped here.
    if (!mayYield && (authority === 'none' || authority === 'uncertain')) {
      this.#restart(now);
      return [];
    }
    if (claim?.kind === 'answer' && this.#confirmBy < Infinity && mayYield && authority !== 'exclusive')
      return this.#yieldTo(claim, now);
    const actions: AddressAction[] = [];
    if (claim?.kind === 'announcement') actions.push(...this.#challenged(now));
    else if (claim !== undefined && this.#probes > 0) this.#duplicateAnswered(now);
    // The other host announces but does not answer, so it cannot serve anybody.
    if (this.#confirmBy <= now) [this.#confirmBy, this.#announceAt] = [Infinity, now];
    if (this.#announceAt <= now) {
      [this.#announcedAt, this.#announceAt] = [now, Infinity];
      actions.push('announce');
    }
    if (!isMemberMissing) this.#probeAt = Infinity;
    else if (this.#probeAt === Infinity) this.#probeAt = now + patrolIntervalMs;
    else if (this.#probeAt <= now) {
      if (this.#probes > 0) this.#answers = 0;
      [this.#probes, this.#probeAt] = [1, now + patrolIntervalMs];
      actions.push('probe');
    }
    return actions;
  }

  #challenged(now: number): readonly AddressAction[] {
    const { authority, mayYield } = this.#situation;
    const since = this.#conflict?.since ?? now;
    this.#conflict = { since, lastAt: now };
    const isSure = authority === 'exclusive' || authority === 'peerDeaf';
    const isIntruder = !isSure && mayYield && since - this.#heldSince < newcomerMs;
    if (!isIntruder && now - since < defenseMs[authority]) this.#scheduleAnnouncement(now);
    else if (mayYield && authority !== 'exclusive' && this.#confirmBy === Infinity) {
      this.#confirmBy = now + confirmationMs;
      return ['probe'];
    }
    return [];
  }

  /** Clients that ask for the address may get the other host's answer, so they are corrected for as long as it answers. */
  #duplicateAnswered(now: number): void {
    const { authority } = this.#situation;
    this.#probes = 0;
    this.#answers += 1;
    if (authority === 'exclusive' || this.#answers >= answersToChallenge) this.#scheduleAnnouncement(now);
  }

  #scheduleAnnouncement(now: number): void {
    this.#announceAt = Math.max(now, this.#announcedAt + defenseIntervalMs);
  }

  #yieldTo({ hardware }: AddressClaim, now: number): readonly AddressAction[] {
    this.#rival = hardware;
    this.#contest = undefined;
    this.#hold = { kind: 'served', hardware };
    this.#yielded = { at: now, authority: this.#situation.authority };
    this.#restart(now);
    return ['silence'];
  }
}
