/**
 * Keeps one floating address with the node that serves it, when the nodes cannot settle that among themselves. A state
 * machine without I/O, which probes and announces by ARP or neighbor discovery. `DESIGN.md` explains the rules:
 *
 * 1. A node leaves the address only to a host that serves: its daemon reports a higher priority, or its service responds.
 * 2. An isolated node has the lowest priority. It neither takes the address from a hung host, nor announces against one.
 * 3. Any node may take an address that nobody has.
 */
import type { AddressHold } from '@systole/cib';
import { type AddressClaim, claimTimeoutMs, type OtherHost, OtherHosts } from './other-hosts.ts';
import { highestPriority, priorityOf, type Standing } from './priority.ts';

export interface AddressSituation extends Omit<Standing, 'tenure'> {
  /** The address allows duplicates, so neither quorum nor fencing keeps it on one node. */
  readonly mayYield: boolean;
  /** This node's copy. It is `changing` during a start, stop or move. */
  readonly copy: 'none' | 'changing' | 'active';
  /** Another member of this partition has the address, so the DC decides where it stays. */
  readonly isOnMember: boolean;
  readonly isMemberMissing: boolean;
  /** The DC starts the address on an instance that has not passed its check only if it is reported as unclaimed. */
  readonly followsHotStandby: boolean;
  readonly hasLink: boolean;
}

export type AddressAction =
  | { readonly kind: 'probe'; readonly priority: number }
  /** Runs the service's health check against the address. The host calls `served` if it passes. */
  | { readonly kind: 'checkService' }
  /** `announce` sends one announcement, `announceAgain` repeats those of a start, and `silence` cancels them. */
  | { readonly kind: 'announce' | 'announceAgain' | 'silence' };

/** The interval of probes, as in RFC 5227. */
const probeIntervalMs = 1000;
/** The address is free after this many unanswered probes in a row. */
const probesToTake = 3;
/** Clients are waiting while those probes are repeated, and while a holder corrects another host's announcements. */
const retryMs = 100;
/** For this long after its start or the return of its link, half of a pair may simply not have found its peer yet. */
const cautionMs = 10_000;

export class AddressGuard {
  #situation: AddressSituation;
  readonly #others = new OtherHosts();
  #hold: AddressHold | undefined;
  #cautiousUntil: number;
  #heldSince = -Infinity;
  /** The probes sent since the last answer from a host that this node leaves the address to. */
  #probes = 0;
  #probeAt = Infinity;
  #lastProbe = { at: -Infinity, priority: 0 };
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

  /** Whether probes have shown that no host with a better claim has the address. */
  get isUnclaimed(): boolean {
    return this.#situation.followsHotStandby && this.#isFree;
  }

  /** Whether another host has the address or wants it, so that this node needs to know whether it is isolated. */
  get isContested(): boolean {
    return this.#probeAt < Infinity && this.#others.all.length > 0;
  }

  /** When `step` must be called again, even if nothing changes. */
  get wakeAt(): number {
    return Math.min(this.#probeAt, this.#announceAt);
  }

  /** How promptly other hosts' claims are needed. */
  get attention(): 'none' | 'idle' | 'urgent' {
    if (this.#probeAt < Infinity) return 'urgent';
    return this.#isHolder ? 'idle' : 'none';
  }

  /** Checked just before a start, which the DC may have ordered without knowing of the hold. */
  mayStart(situation: AddressSituation, now: number): boolean {
    return !this.#mustAsk(situation, now) || this.#isFree;
  }

  served(now: number): void {
    for (const host of this.#others.all) if (host.answers(now)) host.served(now);
  }

  step(situation: AddressSituation, now: number, claim?: AddressClaim): readonly AddressAction[] {
    const before = this.#situation;
    this.#situation = situation;
    const { authority, mayYield, copy, isOnMember, hasLink } = situation;
    if (!hasLink || !before.hasLink) this.#cautiousUntil = now + cautionMs;
    if (authority === 'exclusive' || !mayYield) this.#hold = undefined;
    // After a restart of the daemon or a refresh, the node learns late that it has had the address all along.
    if (copy === 'active' && before.copy !== 'active') this.#hold = undefined;
    if (before.copy === 'changing') this.#heldSince = now;
    if (copy !== before.copy || hasLink !== before.hasLink) this.#rest();
    this.#others.expire(now);
    const sender = claim === undefined ? undefined : this.#others.record(claim, now);
    if (isOnMember) this.#others.clear();
    if (copy === 'none') return this.#ask(now, claim, sender);
    if (!this.#isHolder) return this.#rest();
    // Clients may have followed the copy that the DC has just stopped.
    const hasPrevailed = before.isOnMember && before.copy === 'active';
    return [...(hasPrevailed ? [{ kind: 'announceAgain' } as const] : []), ...this.#defend(now, claim, sender)];
  }

  get #isHolder(): boolean {
    const { copy, isOnMember, hasLink } = this.#situation;
    return copy === 'active' && !isOnMember && hasLink && this.#hold === undefined;
  }

  /** One more probe than required has been sent, so each of those had its full interval for an answer. */
  get #isFree(): boolean {
    return this.#probes > probesToTake;
  }

  #rest(): readonly AddressAction[] {
    [this.#probeAt, this.#announceAt] = [Infinity, Infinity];
    // A start is judged by the probes that preceded it.
    if (this.#situation.copy !== 'changing') this.#probes = 0;
    return [];
  }

  #priority(now: number): number {
    const { authority, mayYield, copy } = this.#situation;
    if (copy === 'none') return priorityOf({ ...this.#situation, tenure: 'none' });
    if (authority === 'exclusive' || !mayYield) return highestPriority;
    return priorityOf({ ...this.#situation, tenure: this.#tenure(now) });
  }

  #tenure(now: number): Standing['tenure'] {
    return now - this.#heldSince < claimTimeoutMs ? 'new' : 'established';
  }

  /** A host whose priority is unknown counts as an ordinary holder in a pair. */
  #isBelowOrdinary(now: number): boolean {
    const ordinary = { isIsolated: false, isFailing: false, authority: 'shared', tenure: 'established' } as const;
    return this.#priority(now) < priorityOf({ ...this.#situation, ...ordinary, position: Infinity });
  }

  /** Where probes are dropped, a newcomer has only its gateway's word that it can serve. Without that, it falls silent. */
  #isIntruder(now: number): boolean {
    return this.#tenure(now) === 'new' && !this.#situation.reachesGateway && this.#isBelowOrdinary(now);
  }

  #probe(now: number, nextInMs: number): AddressAction {
    const priority = this.#priority(now);
    [this.#lastProbe, this.#probeAt] = [{ at: now, priority }, now + nextInMs];
    return { kind: 'probe', priority };
  }

  /** An ordinary failover does not ask, so it is not delayed. */
  #mustAsk({ authority, mayYield, isOnMember, isIsolated }: AddressSituation, now: number): boolean {
    if (!mayYield || isOnMember || authority === 'exclusive') return false;
    if (authority === 'none' || isIsolated || now < this.#cautiousUntil) return true;
    return this.#hold?.kind === 'served' || this.#others.all.some((host) => host.priority(now) !== undefined);
  }

  /** Whether this node, which does not have the address, leaves it to a host that has. */
  #defersTo(host: OtherHost, now: number): boolean {
    const priority = host.priority(now);
    if (priority !== undefined) return priority >= this.#priority(now);
    return this.#situation.isIsolated || !host.isHung(now);
  }

  #ask(now: number, claim: AddressClaim | undefined, sender: OtherHost | undefined): readonly AddressAction[] {
    const { mayYield, isOnMember, isMemberMissing, followsHotStandby, hasLink } = this.#situation;
    const mustAsk = this.#mustAsk(this.#situation, now);
    if (!mustAsk && !(mayYield && followsHotStandby && isMemberMissing && !isOnMember)) {
      this.#hold = undefined;
      return this.#rest();
    }
    if (sender !== undefined && claim?.kind !== 'probe' && this.#defersTo(sender, now)) {
      [this.#probes, this.#probeAt] = [0, now + probeIntervalMs];
      if (mustAsk) this.#hold = { kind: 'served', hardware: sender.hardware };
    }
    const isOutranked = claim?.kind === 'probe' && sender?.answers(now) === true && !this.#defersTo(sender, now);
    if (isOutranked && this.#probes === 0) this.#probeAt = now;
    const isDue = hasLink && (this.#probeAt <= now || this.#probeAt === Infinity);
    if (isDue) this.#probes += 1;
    if (!mustAsk || this.#isFree) this.#hold = undefined;
    else this.#hold ??= { kind: 'asking' };
    if (!isDue) return [];
    const probe = this.#probe(now, this.#isFree ? probeIntervalMs : retryMs);
    const isUnexplained = (host: OtherHost): boolean => host.answers(now) && host.priority(now) === undefined;
    return this.#others.all.some(isUnexplained) ? [probe, { kind: 'checkService' }] : [probe];
  }

  #defend(now: number, claim: AddressClaim | undefined, sender: OtherHost | undefined): readonly AddressAction[] {
    const { authority, mayYield, isMemberMissing } = this.#situation;
    // An address that must be exclusive is about to be stopped here.
    if (!mayYield && authority === 'none') return this.#rest();
    if (sender !== undefined && this.#yieldsTo(sender, now)) {
      this.#hold = { kind: 'served', hardware: sender.hardware };
      return [...this.#rest(), { kind: 'silence' }];
    }
    // A removed node is not missing, but it probes. Two clusters with the same address have nothing to settle.
    const isAsked = (host: OtherHost): boolean =>
      (host.priority(now) ?? highestPriority) < highestPriority || host.isAnnouncing(now);
    if (!isMemberMissing && !this.#others.all.some(isAsked)) return this.#rest();
    const isIntruder = claim?.kind === 'announcement' && sender?.priority(now) === undefined && this.#isIntruder(now);
    if (!isIntruder && claim !== undefined && sender !== undefined && this.#corrects(claim, sender, now))
      this.#announceAt = Math.max(now, this.#announcedAt + retryMs);
    // Whether to yield to a host that has begun to announce depends on its answer.
    const isUnconfirmed = claim?.kind === 'announcement' && sender?.answers(now) === false && !sender.isDefenseOver;
    const hasDropped = this.#priority(now) < this.#lastProbe.priority;
    if (this.#probeAt === Infinity || hasDropped || (isUnconfirmed && now >= this.#lastProbe.at + retryMs))
      this.#probeAt = now;
    const actions = this.#probeAt <= now ? [this.#probe(now, probeIntervalMs)] : [];
    if (isIntruder) return [...actions, { kind: 'silence' }];
    if (this.#announceAt > now) return actions;
    [this.#announcedAt, this.#announceAt] = [now, Infinity];
    return [...actions, { kind: 'announce' }];
  }

  /** A host that does not answer receives nothing, so it cannot serve anybody. */
  #yieldsTo(host: OtherHost, now: number): boolean {
    const own = this.#priority(now);
    if (own === highestPriority || !host.answers(now)) return false;
    const priority = host.priority(now);
    if (priority !== undefined) return priority > own;
    // The other host may be yielding to this node's probe at the same time.
    const { isIsolated, isFailing } = this.#situation;
    if (!isIsolated && !isFailing && this.#tenure(now) === 'established' && host.maySendPriority(now)) return false;
    return host.isAnnouncing(now) && (this.#isBelowOrdinary(now) || host.conflictMs >= claimTimeoutMs);
  }

  /** Clients follow the other host's announcements, and may get its answer when they ask for the address. */
  #corrects({ kind }: AddressClaim, host: OtherHost, now: number): boolean {
    if (kind === 'probe' || host.isDefenseOver) return false;
    if (kind === 'answer' && now < this.#announcedAt + retryMs) return false;
    const { isIsolated, authority } = this.#situation;
    const priority = host.priority(now);
    if (priority !== undefined && priority < this.#priority(now)) return true;
    if (isIsolated) return false;
    return kind === 'announcement' || authority === 'exclusive' || host.isHung(now);
  }
}
