/**
 * A shared-disk witness: single-disk Disk Paxos with a lease. Each node writes only its own slot. The first member of a
 * view accesses the disk on behalf of all, and forwards the lease in its heartbeats.
 *
 *     poll ─► promise: write a higher ballot, read all ─► accept: write the view under it, read all ─► held, renewed
 *        ▲       a higher ballot, or another valid lease   │            a higher ballot │
 *        └─────────────────────────────────────────────────┴────────────────────────────┘
 *
 * Each contender writes before it reads. Of two concurrent contenders, at least one therefore sees the other, and the
 * lower ballot yields.
 *
 * The holder measures its lease from before the write that renews it. Other nodes consider it expired once the slot has
 * been unchanged for 1.2 lease periods, measured on their own clock from after the read that showed the last change.
 * The lease therefore expires at the holder first, however long the writes take. A holder whose lease has expired
 * competes again like any other node.
 *
 * If the storage path hangs, the lease is not renewed and expires. A write that completes late affects only this node's
 * own slot, and carries a ballot that is outdated by then.
 *
 * The record of which nodes have the newest state is stored in the same slot, by the write that takes or renews the
 * vote. It takes effect only if the following read finds no higher ballot, which ensures that any later contender has
 * read it. A view that does not take the vote writes only the record.
 *
 * A node releases its lease with a flag in its slot. The ballot stays, which shows that all lower ones have ended too.
 *
 * While nobody holds the vote, every member periodically rewrites its slot unchanged, which a power failure cannot tear.
 * That shows whether it can write, and its first write shows the other members that they share one disk.
 *
 * See Gafni and Lamport, "Disk Paxos" (2003).
 */
import type { NodeId } from '@systole/kernel';
import type { DeviceVerdict } from '../voters/device.ts';
import type { DeviceOptions } from '../voters/options.ts';
import {
  hasMoreToRecord,
  isRecordedAlone,
  sameUpToDateNodes,
  includesUpToDateNode,
  type UpToDateNodes,
  upToDateNodesWith,
  numberToExceed,
} from '../voters/up-to-date-nodes.ts';
import { sameView, type ViewName } from '../voters/view-name.ts';
import { CheckSchedule } from './check-schedule.ts';
import {
  CLOCK_MARGIN,
  hasDeparted,
  deniedAsOutdated,
  mayStillBeReliedOn,
  mustRelease,
  upToDateNodesWithoutVote,
  notNeeded,
  pollWhileDeniedMs,
  renumbering,
  startAfterMs,
  type UnreleasedLease,
  verdictFor,
  type WitnessView,
} from './claim.ts';
import {
  decodeUpToDateRecord,
  decodeSlot,
  decodeViewCopy,
  encodeSlot,
  type UpToDateRecord,
  type Slot,
} from './slot.ts';

export const DISK_LEASE_MS = 5000;
const DISK_INTERVAL_MS = 1000;
/**
 * Backoff after losing a ballot, multiplied by the node's slot position so that two nodes do not collide repeatedly.
 */
const RETRY_MS = 200;
/** Every member has written its slot after this long in a view, plus one interval for each member. */
const FIRST_CHECK_MS = 10_000;

export type DiskInput =
  | WitnessView
  /** The contents of all slots, and their owners according to the disk's current header. */
  | { readonly type: 'read'; readonly nodes: readonly NodeId[]; readonly slots: readonly Uint8Array[] }
  | { readonly type: 'written' }
  /** The last read or write failed. */
  | { readonly type: 'failed'; readonly problem: string }
  | { readonly type: 'tick' };

export type DiskEffect =
  | { readonly type: 'readAll' }
  /** Write this node's slot. */
  | { readonly type: 'write'; readonly bytes: Uint8Array }
  | DeviceVerdict;

interface DiskWitnessOptions {
  readonly self: NodeId;
  readonly incarnation: number;
  readonly device: DeviceOptions;
  /** For messages. Default: the node's id. */
  readonly nameOf?: (node: NodeId) => string;
}

/** The last contents read from a slot, and when they last changed. */
interface Seen {
  readonly slot: Slot | 'empty' | 'torn';
  /** The slot's record, which is readable even if the slot is torn. */
  readonly record: UpToDateRecord | undefined;
  /** The last view for which the slot's owner took the vote. Readable even if the slot is torn. */
  readonly view: ViewName | undefined;
  readonly text: string;
  readonly changedAt: number;
}

type PaxosPhase = 'poll' | 'promise' | 'accept' | 'renew' | 'record' | 'release' | 'check';

export class DiskWitness {
  readonly #options: DiskWitnessOptions;
  readonly #seen = new Map<NodeId, Seen>();
  #own: Slot;
  /** Whether this node's own slot has been read. The previous run may have left a promise there. */
  #isKnown = false;
  #view: WitnessView | undefined;
  #viewSince = 0;
  #step: PaxosPhase = 'poll';
  /** A disk operation is in progress. */
  #isBusy = false;
  #began = 0;
  #now = 0;
  /** The view that holds the vote, and when its lease expires. */
  #held: { readonly view: WitnessView; readonly until: number } | undefined;
  #pollAt = 0;
  #problem: string | undefined;
  /** The index of this node's slot. */
  #place = 0;
  /** This node's slot as last read. */
  #ownBytes: Uint8Array | undefined;
  /** This run has written a lease that it has not released. */
  #hasClaimed = false;
  /** Until when absent nodes may rely on a lease that ended early. */
  #reliedOnUntil = 0;
  readonly #checks: CheckSchedule;

  constructor(options: DiskWitnessOptions) {
    this.#options = options;
    const { self: node, incarnation } = options;
    this.#checks = new CheckSchedule(node);
    const nothing = { promised: 0, accepted: 0, view: { number: 0, hash: 0 }, members: [], sequence: 0 };
    this.#own = { node, incarnation, ...nothing, base: { generation: 0, revision: 0 } };
  }

  /** Why the disk's vote is not dependable for this node, although the disk can be read. */
  get problem(): string | undefined {
    const view = this.#view;
    if (this.#checks.problem !== undefined || view === undefined) return this.#checks.problem;
    const isChecked = view.active && !view.isNeeded && view.storedOn.length === view.members.length;
    if (!isChecked || this.#began - this.#viewSince < FIRST_CHECK_MS + view.members.length * DISK_INTERVAL_MS)
      return undefined;
    const { self, nameOf = String } = this.#options;
    const unseen = view.members.filter((node) => node !== self && this.#seen.get(node)?.slot === 'empty');
    if (unseen.length === 0) return undefined;
    return `nothing that ${unseen.map(nameOf).join(' or ')} writes appears on this disk; the path must lead to the same shared disk on all nodes`;
  }

  get unreleasedLease(): UnreleasedLease | undefined {
    const seen = [...this.#seen.values()].find(({ slot }) => slot === 'torn') ?? this.#lastLease;
    if (seen === undefined) return undefined;
    const holder = typeof seen.slot === 'object' ? seen.slot : undefined;
    if (holder !== undefined && (holder.isReleased === true || holder.accepted < this.#own.accepted)) return undefined;
    return { holder, until: Math.max(seen.changedAt, this.#viewSince) + DISK_LEASE_MS * CLOCK_MARGIN };
  }

  /** Undefined while a disk operation is in progress. */
  wakeAt(): number | undefined {
    return this.#isBusy ? undefined : this.#pollAt;
  }

  step(input: DiskInput, now: number): readonly DiskEffect[] {
    this.#now = now;
    switch (input.type) {
      case 'view':
        if (this.#view === undefined || !sameView(this.#view.view, input.view)) this.#viewSince = now;
        this.#view = input;
        this.#pollAt = Math.min(this.#pollAt, now);
        return this.#isBusy ? [] : this.#begin(now);
      case 'tick':
        return this.#isBusy || now < this.#pollAt ? [] : this.#begin(now);
      case 'written':
        if (!this.#isBusy) return [];
        return [{ type: 'readAll' }];
      case 'read':
        if (!this.#isBusy) return [];
        this.#isBusy = false;
        this.#problem = undefined;
        this.#recordSlots(input.nodes, input.slots, now);
        return this.#onSlotsRead(now);
      case 'failed':
        this.#isBusy = false;
        this.#problem = input.problem;
        this.#checks.failed({ kind: 'failed', problem: input.problem }, now);
        this.#step = 'poll';
        return this.#wait(
          now,
          this.#view?.isNeeded === true ? pollWhileDeniedMs(now - this.#viewSince, DISK_INTERVAL_MS) : DISK_INTERVAL_MS,
        );
    }
  }

  /** Starts the next round of disk operations. */
  #begin(now: number): readonly DiskEffect[] {
    this.#isBusy = true;
    this.#began = now;
    const view = this.#claimant;
    if (view?.isNeeded !== true || !this.#isHeldBy(view, now)) {
      this.#step = 'poll';
      return [{ type: 'readAll' }];
    }
    // After an unfinished promise, complete a new ballot before renewing. Otherwise the vote would be held under an
    // older ballot than the one promised.
    if (this.#own.accepted !== this.#own.promised) return this.#promise();
    const recorded = this.#recording(upToDateNodesWith(this.#upToDateNodes, view), this.#own.accepted);
    return this.#write('renew', { ...this.#own, ...recorded, sequence: (this.#own.sequence + 1) >>> 0 });
  }

  get #retryMs(): number {
    return RETRY_MS * (1 + this.#place);
  }

  /** The current view, if it is active and this node accesses the disk on its behalf. */
  get #claimant(): WitnessView | undefined {
    const view = this.#view;
    return view?.active === true && view.members[0] === this.#options.self ? view : undefined;
  }

  #isHeldBy(view: WitnessView, now: number): boolean {
    return this.#held !== undefined && this.#held.until > now && sameView(this.#held.view.view, view.view);
  }

  /** Starts a phase by writing this node's slot. */
  #write(step: PaxosPhase, slot: Slot, bytes = encodeSlot(slot)): readonly DiskEffect[] {
    this.#isBusy = true;
    this.#step = step;
    this.#own = slot;
    return [{ type: 'write', bytes }];
  }

  #recordSlots(nodes: readonly NodeId[], slots: readonly Uint8Array[], now: number): void {
    this.#place = Math.max(0, nodes.indexOf(this.#options.self));
    for (const [index, node] of nodes.entries()) {
      const bytes = slots[index];
      if (bytes === undefined) continue;
      const slot = decodeSlot(bytes);
      const record = decodeUpToDateRecord(bytes);
      const view = typeof slot === 'object' ? slot.view : decodeViewCopy(bytes);
      if (node === this.#options.self) {
        this.#ownBytes = bytes;
        this.#recordOwnSlot({ slot, record, view, text: 'previous run', changedAt: now });
        continue;
      }
      // Ignore the record and the release when detecting changes: writing them does not renew a lease.
      const text =
        typeof slot === 'object'
          ? JSON.stringify({ ...slot, newest: undefined, isReleased: undefined })
          : `${slot} ${String(new Uint8Array(bytes).at(-1))}`;
      const before = this.#seen.get(node);
      this.#seen.set(node, { slot, record, view, text, changedAt: before?.text === text ? before.changedAt : now });
    }
  }

  /**
   * Restores the slot left by the previous run. Its ballots bind this run, and its lease is treated like another
   * node's.
   */
  #recordOwnSlot(seen: Seen): void {
    const { slot, record, view = this.#own.view } = seen;
    if (this.#isKnown) return;
    this.#isKnown = true;
    if (slot === 'empty') return;
    this.#own = { ...this.#own, view, viewCopy: view, ...(record === undefined ? {} : { newest: record }) };
    this.#seen.set(this.#options.self, seen);
    if (slot === 'torn') return;
    const { promised, accepted, members, base, sequence, isReleased = false } = slot;
    this.#own = { ...this.#own, promised, accepted, members, base, sequence, isReleased };
  }

  /** Advances the protocol after all slots have been read. */
  #onSlotsRead(now: number): readonly DiskEffect[] {
    if (this.#step === 'release') this.#hasClaimed = false;
    if (this.#step === 'check') this.#checked(now);
    const release = this.#release(now);
    if (release !== undefined) return release;
    const view = this.#claimant;
    if (view === undefined) return this.#idle(now);
    const isBeaten = this.#highestPromise() > this.#own.promised;
    switch (this.#step) {
      case 'poll':
      case 'release':
      case 'check':
        return this.#consider(view, now);
      case 'promise':
        if (!view.isNeeded) return this.#consider(view, now);
        if (isBeaten) return this.#wait(now, this.#retryMs);
        if (this.#liveLease() !== undefined || !includesUpToDateNode(this.#upToDateNodes, view))
          return this.#wait(now, DISK_INTERVAL_MS);
        return this.#renumbering(view, now) ?? this.#accept(view, now);
      case 'accept':
        // A torn slot may hide a higher ballot whose owner has not seen this view take the vote.
        if (isBeaten || (this.#isTorn && !this.#holds) || !sameView(this.#own.view, view.view))
          return this.#wait(now, this.#retryMs);
        return this.#hold(view, now);
      case 'renew':
        // Another view is contending, but has respected this lease so far. Keep the vote by outbidding it.
        if (isBeaten) return this.#promise();
        if (!sameView(this.#own.view, view.view)) return this.#wait(now, 0);
        return this.#hold(view, now);
      case 'record':
        return this.#wait(now, 0); // further members may have stored the CIB meanwhile
    }
  }

  #release(now: number): readonly DiskEffect[] | undefined {
    if (!this.#hasClaimed || this.#view === undefined) return undefined;
    if (!mustRelease(this.#options.self, this.#view, this.#own.view)) return undefined;
    const leftMs = (this.#held?.until ?? now) - now;
    this.#reliedOnUntil = Math.max(this.#reliedOnUntil, now + leftMs * CLOCK_MARGIN);
    this.#held = undefined;
    return this.#write('release', { ...this.#own, isReleased: true });
  }

  /** Checks the disk if that is due, and otherwise waits for the next poll. */
  #idle(now: number): readonly DiskEffect[] {
    const isDue = this.#view !== undefined && this.#checks.isDue(this.#view, this.#viewSince, now);
    if (!isDue || this.#ownBytes === undefined || this.#holds || this.#liveLease() !== undefined)
      return this.#wait(now, DISK_INTERVAL_MS);
    return this.#write('check', this.#own, decodeSlot(this.#ownBytes) === 'empty' ? undefined : this.#ownBytes);
  }

  #checked(now: number): void {
    if (this.#ownBytes !== undefined && decodeSlot(this.#ownBytes) !== 'empty') this.#checks.passed(now);
    else this.#checks.failed({ kind: 'failed', problem: 'the disk does not store what is written to it' }, now);
  }

  /** The newest of all records on the disk. */
  get #lastUpToDateRecord(): UpToDateRecord | undefined {
    const records = [this.#own.newest, ...[...this.#seen.values()].map(({ record }) => record)];
    return records.reduce((best, record) => (record !== undefined && isLater(record, best) ? record : best), undefined);
  }

  get #upToDateNodes(): UpToDateNodes {
    const record = this.#lastUpToDateRecord;
    if (record === undefined) return {};
    return { newestOn: record.nodes, ...(record.since === undefined ? {} : { newestSince: record.since }) };
  }

  /** The slot fields that make `newest` the effective record. */
  #recording(newest: UpToDateNodes, ballot: number): Pick<Slot, 'newest'> {
    const { newestOn: nodes, newestSince: since } = newest;
    const before = this.#lastUpToDateRecord;
    if (nodes === undefined) return {};
    // Copy an unchanged record into our own slot, because the slot that holds it may be torn by a power failure.
    if (before !== undefined && sameUpToDateNodes(this.#upToDateNodes, newest)) return { newest: before };
    return { newest: { number: (before?.number ?? 0) + 1, ballot, nodes, ...(since === undefined ? {} : { since }) } };
  }

  /** Decides after a poll whether to claim the vote. */
  #consider(view: WitnessView, now: number): readonly DiskEffect[] {
    const newest = upToDateNodesWithoutVote(this.#upToDateNodes, view);
    if (newest !== undefined) {
      const recorded = this.#recording(newest, this.#own.accepted);
      return this.#renumbering(view, now) ?? this.#write('record', { ...this.#own, ...recorded });
    }
    const startAfter = view.isNeeded ? startAfterMs(view, this.#options.device) : undefined;
    if (startAfter === undefined) return this.#idle(now);
    if (this.#liveLease() !== undefined || !includesUpToDateNode(this.#upToDateNodes, view))
      return this.#wait(now, pollWhileDeniedMs(now - this.#viewSince, DISK_INTERVAL_MS));
    const startAt = this.#viewSince + startAfter;
    return this.#renumbering(view, now) ?? (now < startAt ? this.#wait(now, startAt - now) : this.#promise());
  }

  /**
   * Requests a higher view number. Returns undefined if the view holds the vote, or its number exceeds that of every
   * earlier holder.
   */
  #renumbering(view: WitnessView, now: number): readonly DiskEffect[] | undefined {
    const granted = [this.#own.view, ...[...this.#seen.values()].map((seen) => seen.view)];
    const mustExceed = this.#isHeldBy(view, now) ? undefined : numberToExceed(view.view, granted, this.#upToDateNodes);
    if (mustExceed === undefined) return undefined;
    this.#schedulePoll(now, DISK_INTERVAL_MS);
    return [renumbering(view, mustExceed)];
  }

  #promise(): readonly DiskEffect[] {
    const round = Math.floor(Math.max(this.#own.promised, this.#highestPromise()) / 65_536) + 1;
    return this.#write('promise', { ...this.#own, promised: round * 65_536 + this.#options.self });
  }

  #accept(view: WitnessView, now: number): readonly DiskEffect[] {
    this.#began = now;
    this.#hasClaimed = true;
    for (const [node, { slot, changedAt }] of this.#seen) {
      if (typeof slot === 'object' && this.#hasEnded(slot) && mayStillBeReliedOn(node, view))
        this.#reliedOnUntil = Math.max(this.#reliedOnUntil, changedAt + DISK_LEASE_MS * CLOCK_MARGIN);
    }
    const { members, base } = view;
    const { generation, revision } = base;
    const { promised, sequence } = this.#own;
    const accepted = {
      accepted: promised,
      isReleased: false,
      view: view.view,
      viewCopy: view.view,
      members,
      base: { generation, revision },
    };
    const recorded = this.#recording(upToDateNodesWith(this.#upToDateNodes, view), promised);
    return this.#write('accept', { ...this.#own, ...accepted, ...recorded, sequence: (sequence + 1) >>> 0 });
  }

  #hold(view: WitnessView, now: number): readonly DiskEffect[] {
    const before = this.#held;
    const isMoved = before !== undefined && !sameView(before.view.view, view.view);
    // Members that remained in the previous view may rely on its lease until it expires.
    const left = isMoved ? Math.max(0, before.until - now) : 0;
    this.#held = { view, until: this.#began + DISK_LEASE_MS };
    const exclusiveAfterMs = Math.ceil(Math.max(left * CLOCK_MARGIN, this.#reliedOnUntil - now));
    this.#checks.passed(now);
    const verdict = verdictFor(view, 'grant', 'the witness disk votes for this partition');
    const recorded = this.#upToDateNodes;
    const isNoted = isRecordedAlone(recorded, view);
    // The record may have become outdated while the disk operation was in progress.
    this.#pollAt = hasMoreToRecord(recorded, view) ? now : this.#began + DISK_INTERVAL_MS;
    return [{ ...verdict, leaseUntil: this.#held.until, exclusiveAfterMs, isNoted }];
  }

  #schedulePoll(now: number, waitMs: number): void {
    this.#step = 'poll';
    this.#isBusy = false;
    this.#pollAt = now + waitMs;
  }

  /** Schedules the next poll in `waitMs`, and returns the current verdict. */
  #wait(now: number, waitMs: number): readonly DiskEffect[] {
    this.#schedulePoll(now, waitMs);
    const view = this.#claimant;
    if (view === undefined || this.#isHeldBy(view, now)) return [];
    if (this.#problem !== undefined)
      return [verdictFor(view, 'wait', `the witness disk is not responding: ${this.#problem}`)];
    if (!view.isNeeded) return [verdictFor(view, 'wait', notNeeded)];
    const live = this.#liveLease();
    if (live === 'torn')
      return [
        verdictFor(view, 'wait', 'a slot on the witness disk is corrupt (torn write); its lease may still be valid'),
      ];
    if (live !== undefined) {
      const reason = `the witness disk votes for the partition with node ${live.members.join(', ')}`;
      return [verdictFor(view, 'deny', reason)];
    }
    if (startAfterMs(view, this.#options.device) === undefined)
      return [verdictFor(view, 'deny', 'this partition has fewer than half of the votes')];
    if (!includesUpToDateNode(this.#upToDateNodes, view)) return [deniedAsOutdated(view, this.#upToDateNodes)];
    return [verdictFor(view, 'wait', "requesting the disk's vote")];
  }

  #highestPromise(): number {
    let highest = 0;
    for (const [node, { slot }] of this.#seen) {
      if (node !== this.#options.self && typeof slot === 'object') highest = Math.max(highest, slot.promised);
    }
    return highest;
  }

  /**
   * Whether this run's lease is valid. If so, no other view has the vote, whatever the slots contain: a write delayed
   * by a hung path may look newer than it is.
   */
  get #holds(): boolean {
    return this.#held !== undefined && this.#held.until > this.#now;
  }

  /** Whether any slot is torn and changed recently enough that its lease may still be valid. */
  get #isTorn(): boolean {
    return [...this.#seen.values()].some((seen) => seen.slot === 'torn' && !this.#isStill(seen));
  }

  #isStill({ changedAt }: Seen): boolean {
    return this.#began - changedAt >= DISK_LEASE_MS * CLOCK_MARGIN;
  }

  /**
   * Returns the lease of another view, or of the previous run, that may still have been valid at the start of this
   * round.
   */
  #liveLease(): Slot | 'torn' | undefined {
    if (this.#holds) return undefined;
    if (this.#isTorn) return 'torn';
    const newest = this.#lastLease;
    if (newest === undefined || this.#isStill(newest)) return undefined;
    return (newest.slot as Slot).isReleased === true ? undefined : (newest.slot as Slot);
  }

  /** The slot with the highest accepted ballot, other than this run's. */
  get #lastLease(): Seen | undefined {
    let newest: Seen | undefined;
    for (const seen of this.#seen.values()) {
      if (typeof seen.slot !== 'object' || seen.slot.accepted === 0) continue;
      // Unlike a release, a departure says nothing about lower ballots: the node may never have won its own.
      if (seen.slot.isReleased !== true && hasDeparted(seen.slot, this.#view)) continue;
      if (newest === undefined || seen.slot.accepted > (newest.slot as Slot).accepted) newest = seen;
    }
    return newest;
  }

  #hasEnded(slot: Slot): boolean {
    return slot.accepted !== 0 && (slot.isReleased === true || hasDeparted(slot, this.#view));
  }
}

const isLater = (record: UpToDateRecord, than: UpToDateRecord | undefined): boolean =>
  than === undefined || record.number > than.number || (record.number === than.number && record.ballot > than.ballot);
