/**
 * Tracks whether this node may act: the quorum decision for the view, combined with a lease.
 *
 * The policy makes the decision when the view is activated, from the memories in its installation. The lease is
 * maintained here. A node holds quorum only while members with enough votes have, within the lease period, echoed one
 * of its heartbeats while active in this same view and not promised to another. A member that promises elsewhere stops
 * confirming. The old partition therefore becomes `uncertain` at most one lease after that promise, by its own clock,
 * and the new partition knows when it has become exclusive (`exclusiveAfterMs`).
 *
 * The memory is saved in the background. A node's vote counts, locally and at its peers, only while its saved record
 * covers the view (`saved-record.ts`).
 */
import type { NodeId, QuorumDecision, QuorumMemory, QuorumReport } from '@systole/kernel';
import { type EngineContext, forever, never, unreadBeatsMax } from '../context/engine-context.ts';
import type { Peer, Peers } from '../peers/peers.ts';
import type { EngineInput, QuorumState, StateRecord } from '../context/contract.ts';
import type { SavedRecordTracker } from './saved-record.ts';
import type { View, ViewTag } from '../view/view.ts';
import { noView, sameTag } from '../view/view-tag.ts';

/** Allows for 1% clock drift, plus a margin for processing delays. */
const exclusiveAfter = (leaseMs: number): number => Math.ceil(1.01 * leaseMs) + 50;

/**
 * How long a new view that depends on the device's vote waits for it before quorum counts as lost. An arbiter learns of
 * the view immediately, but waits up to 1.5 s for voters that it has not heard from, and denies the vote while the last
 * reports of departed nodes still support the previous view. Without this wait, every failover in a two-node cluster
 * with an arbiter would stop and restart resources. `withoutQuorumMs` in package `stonith` must be longer. An HTTP
 * witness extends the wait while its vote is free, because a claim takes several slow requests.
 */
export const deviceWaitMs = 2000;

const supersededReason = 'the cluster was restored from a backup without this machine';

export class QuorumTracker {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #saved: SavedRecordTracker;
  readonly #recordOf: (memory: QuorumMemory) => StateRecord;
  /** The current quorum memory. The copy on disk may be older. */
  memory: QuorumMemory;
  /** Whether this run of the engine has been in a view with enough votes. */
  hasBeenQuorate = false;
  #reports: readonly QuorumReport[] = [];
  #view: View | undefined;
  #activeSince = never;
  decision: QuorumDecision | undefined;
  /** Quorum has been uncertain for too long, and counts as lost until it is held again. */
  #hasTimedOut = false;
  #frozen = false;
  #state: QuorumState;
  #deviceUntil = never;
  #deviceView: ViewTag = noView;
  #deviceExclusiveMs = 0;
  #deviceExpectedBy = never;
  #oldLeaseUntil = never;
  /** The device has recorded that only this view's members have the newest state, or does not track that. */
  #isRecorded = false;
  /** The last view whose state the application has stored. */
  #storedView: ViewTag = noView;
  #newestOn: readonly NodeId[] | undefined;
  #decidedWithDevice = false;
  /** The view is quorate only with the device's vote. */
  #isDeviceNeeded = false;
  #leaseEnds = forever;
  #isStale = true;

  constructor(
    context: EngineContext,
    peers: Peers,
    memory: QuorumMemory,
    saved: SavedRecordTracker,
    recordOf: (memory: QuorumMemory) => StateRecord,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#saved = saved;
    this.#recordOf = recordOf;
    this.memory = memory;
    this.#state = {
      state: 'lost',
      view: noView,
      since: context.now,
      reason: 'this node has not joined the cluster yet',
    };
  }

  get state(): QuorumState {
    return this.#state;
  }

  get reports(): readonly QuorumReport[] {
    return this.#reports;
  }

  get activeSince(): number {
    return this.#activeSince;
  }

  get isHeld(): boolean {
    return this.#state.state === 'held';
  }

  /** Whether the view has enough votes, disregarding the lease and the disk. */
  get isViewQuorate(): boolean {
    return this.#view !== undefined && !this.#frozen && this.decision?.ok === true;
  }

  /** Whether this node's vote counts in the view, both locally and in its heartbeats. */
  get isVoteCounted(): boolean {
    return this.#view === undefined || this.#saved.covers(this.#view.tag.number, this.memory);
  }

  deviceLeaseMs(): number {
    if (this.#view === undefined || !sameTag(this.#deviceView, this.#view.tag)) return 0;
    return Math.max(0, this.#deviceUntil - this.#context.now);
  }

  /** The device has not voted for this view yet, and its lease for an earlier view has not expired. */
  get isGrantPending(): boolean {
    return this.#deviceUntil > this.#context.now && !this.#deviceGranted;
  }

  get hasOldLease(): boolean {
    return this.#oldLeaseUntil > this.#context.now && !this.#deviceGranted;
  }

  get isDeviceNeeded(): boolean {
    return this.#isDeviceNeeded;
  }

  get #deviceGranted(): boolean {
    return this.deviceLeaseMs() > 0;
  }

  /**
   * Whether an entry stored by `nodes` (ascending) is durable. The device has no copy of the entry, so its vote counts
   * only if all members have stored it and the device has recorded them as the only holders of the newest state.
   */
  isDurableOn(nodes: readonly NodeId[]): boolean {
    const { policy } = this.#context;
    if (policy.enough(nodes, this.memory, false, this.decision)) return true;
    if (!policy.enough(nodes, this.memory, this.#deviceGranted, this.decision)) return false;
    return this.#view?.members.every(({ node }) => nodes.includes(node)) === true && this.#isRecorded;
  }

  /** Forwarded in heartbeats along with the grant, because the sequencer may be unable to reach the device. */
  get isUnrecorded(): boolean {
    return !this.#isRecorded && this.#deviceGranted;
  }

  /** Whether this node has yet to store the state of `view`. Until it has, a device must not record it as a holder. */
  isUnstored(view: ViewTag): boolean {
    if (this.memory.base.deviceVotes === 0) return false;
    return !sameTag(view, this.#storedView) || this.#saved.lineage < view.number;
  }

  /** The members that a device may record as holders. Empty until this node is one of them. */
  storedOn({ tag, members }: View): readonly NodeId[] {
    if (this.memory.base.deviceVotes === 0 || this.isUnstored(tag)) return [];
    const hasStored = (node: NodeId): boolean => {
      const heartbeat = this.#peers.get(node)?.heartbeat;
      return heartbeat !== undefined && sameTag(heartbeat.view, tag) && heartbeat.quorate && !heartbeat.unstored;
    };
    return members.map(({ node }) => node).filter((node) => node === this.#context.self || hasStored(node));
  }

  /** Whether a device may not count another voter of this quorate view as a holder yet. */
  get isAnyVoterStoring(): boolean {
    const view = this.#view;
    if (view === undefined || this.memory.base.deviceVotes === 0 || !this.isViewQuorate) return false;
    const stored = this.storedOn(view);
    const { self, policy } = this.#context;
    return view.members.some(
      ({ node }) => node !== self && !stored.includes(node) && policy.votes(node, this.memory) > 0,
    );
  }

  /** Whether the view would lose quorum without the device's vote. */
  get reliesOnDevice(): boolean {
    if (this.#view === undefined || !this.#deviceGranted) return false;
    const nodes = this.#view.members.map(({ node }) => node).toSorted((a, b) => a - b);
    return !this.#context.policy.enough(nodes, this.memory, false, this.decision);
  }

  /** Whether `nodes` (ascending) would be quorate, as far as this node knows. Used to choose a merge target. */
  wouldBeQuorum(nodes: readonly number[]): boolean {
    return this.#context.policy.enough(nodes, this.memory, false, undefined);
  }

  /** Suspends quorum because this node has promised to an attempt, or has installed a view that is not active yet. */
  freeze(): void {
    this.#frozen = true;
    this.evaluate();
  }

  /** Discards the confirmations of the previous view. */
  installed(): void {
    for (const peer of this.#peers.all) peer.confirmedAt = never;
  }

  activated(view: View, reports: readonly QuorumReport[]): void {
    this.#view = view;
    this.#isRecorded = false;
    this.#newestOn = undefined;
    this.#deviceExpectedBy = never;
    this.#reports = reports;
    this.#activeSince = this.#context.now;
    this.#frozen = false;
    this.#decide();
  }

  #decide(): void {
    if (this.#view === undefined) return;
    this.#decidedWithDevice = this.#deviceGranted;
    const input = {
      view: this.#view,
      self: this.#context.self,
      reports: this.#reports,
      memory: this.memory,
      ...(this.#newestOn === undefined ? {} : { newestOn: this.#newestOn }),
    };
    const decision = this.#context.policy.decide({ ...input, deviceGranted: this.#deviceGranted });
    if (this.#context.isSuperseded) {
      this.decision = { ...decision, ok: false, reason: supersededReason, memory: this.memory };
      this.#isDeviceNeeded = false;
      return this.evaluate();
    }
    this.decision = decision;
    this.hasBeenQuorate ||= decision.ok;
    const isOtherwiseOk = (): boolean =>
      this.#context.policy.decide({ ...input, deviceGranted: !this.#decidedWithDevice }).ok;
    this.#isDeviceNeeded = decision.ok === this.#decidedWithDevice && decision.ok !== isOtherwiseOk();
    this.change(decision.memory);
    this.evaluate();
  }

  /** Adopts `memory` immediately, and saves it if it has changed. `done` is called when it is on disk. */
  change(memory: QuorumMemory, done?: () => void): void {
    if (done === undefined && JSON.stringify(memory) === JSON.stringify(this.memory)) return;
    this.memory = memory;
    this.#saved.save(this.#recordOf(memory), done);
  }

  /** Replaces this node's memory and its report after an operator's change, then decides again. */
  replaceMemory(memory: QuorumMemory): void {
    this.change(memory);
    this.#reports = this.#reports.map((report) =>
      report.node === this.#context.self ? { ...report, memory } : report,
    );
    if (!this.#frozen) this.#decide();
  }

  /** Decides again, because the policy may have changed. */
  reconfigured(): void {
    if (!this.#frozen) this.#decide();
  }

  /** Marks this node as amnesic: state that it does not have was acknowledged under its name. */
  forgets(): void {
    this.change({ ...this.memory, hasForgotten: true });
  }

  /** Ends `wait_for_all`, because this node has received the state of a quorate view. */
  caughtUp(): void {
    if (this.memory.waiting) this.replaceMemory({ ...this.memory, waiting: false });
  }

  /** Records that the state of `view` is on disk, which ends any amnesia. */
  remembers(view: ViewTag): void {
    this.#storedView = view;
    const { hasForgotten, ...memory } = this.memory;
    if (hasForgotten === true) this.change(memory);
  }

  /** Applies an agreed change of the voter set. Every member does so at the same position in the total order. */
  rebase(memory: QuorumMemory): void {
    this.change(memory);
    this.#reports = this.#reports.map((report) => {
      const { pending: _settled, ...kept } = report.memory;
      const pending = memory.pending === undefined ? {} : { pending: memory.pending };
      return { node: report.node, memory: { ...kept, base: memory.base, ...pending } };
    });
    if (!this.#frozen) this.#decide();
  }

  deviceVerdict(input: Extract<EngineInput, { type: 'deviceVerdict' }>): void {
    this.#oldLeaseUntil = input.oldLeaseUntil ?? this.#oldLeaseUntil;
    if (input.oldLeaseUntil !== undefined || this.#view === undefined || !sameTag(input.view, this.#view.tag)) return;
    if (input.expectedBy !== undefined) {
      if (this.#state.state !== 'uncertain') return;
      this.#deviceExpectedBy = input.expectedBy;
      return this.evaluate();
    }
    const wasNewestOn = this.#newestOn?.join();
    this.#newestOn = input.newestOn;
    if (input.vote === 'grant')
      this.#deviceGrant(input.view, input.leaseUntil, input.exclusiveAfterMs, input.isNoted !== false);
    else if (input.vote === 'deny' && sameTag(input.view, this.#deviceView)) {
      this.#isRecorded = false;
      this.#deviceUntil = never;
      this.#decide();
    } else if (wasNewestOn !== this.#newestOn?.join()) this.#decide();
  }

  /**
   * Handles a grant forwarded by a member. The heartbeat does not say how long the previous holder's lease may still
   * run. The remaining lease is an upper bound, because the device waits for the previous holder to fall silent before
   * it moves the vote.
   */
  deviceGrantPassedOn(view: ViewTag, until: number, isNoted: boolean): void {
    const left = this.#deviceGranted ? 0 : exclusiveAfter(Math.max(0, until - this.#context.now));
    this.#deviceGrant(view, until, left, isNoted);
  }

  /** Records a grant for the current view, received from the device or forwarded by a member. */
  #deviceGrant(view: ViewTag, until: number, exclusiveAfterMs: number, isNoted: boolean): void {
    if (this.#view === undefined || !sameTag(view, this.#view.tag) || until <= this.#context.now) return;
    const before = this.#deviceGranted;
    this.#isRecorded ||= isNoted;
    if (!sameTag(view, this.#deviceView)) this.#deviceExclusiveMs = 0;
    this.#deviceUntil = sameTag(view, this.#deviceView) ? Math.max(this.#deviceUntil, until) : until;
    this.#deviceView = view;
    this.#deviceExclusiveMs = Math.max(this.#deviceExclusiveMs, exclusiveAfterMs);
    if (!before) this.#decide();
  }

  /**
   * Returns the nodes (ascending) whose confirmation is within the lease, and records when the first of those expires.
   */
  #leaseNodes(view: View): number[] {
    const nodes: number[] = [];
    const ownAt = this.isVoteCounted ? forever : never;
    this.#leaseEnds = forever;
    for (const { node } of view.members) {
      const at = node === this.#context.self ? ownAt : (this.#peers.get(node)?.confirmedAt ?? never);
      if (this.#context.now - at > this.#context.timing.leaseMs) continue;
      nodes.push(node);
      if (at !== forever) this.#leaseEnds = Math.min(this.#leaseEnds, at + this.#context.timing.leaseMs + 1);
    }
    if (this.#deviceGranted) this.#leaseEnds = Math.min(this.#leaseEnds, this.#deviceUntil);
    return nodes.toSorted((a, b) => a - b);
  }

  /**
   * Invalidates confirmations after a suspend of `ms`. The monotonic clock stood still, so they are older than they
   * appear.
   */
  slept(ms: number): void {
    for (const peer of this.#peers.all) peer.confirmedAt = never;
    this.#deviceUntil -= ms;
    this.evaluate();
  }

  /** Handles a new confirmation. While quorum is held, it only extends the lease, which `tick` does in time. */
  confirmed(): void {
    if (!this.isHeld) this.#isStale = true;
  }

  /** Like `refresh`, but also extends a lease that would otherwise expire, and wake the node, before its next read. */
  tick(): void {
    const { now, timing } = this.#context;
    if (this.isHeld && this.#leaseEnds - now <= unreadBeatsMax * timing.heartbeatMs) this.evaluate();
    else this.refresh();
  }

  /** Revokes the confirmation of a member that has promised to another attempt or moved to another view. */
  withdrawn(peer: Peer): void {
    if (peer.confirmedAt === never) return;
    peer.confirmedAt = never;
    this.#isStale = true;
  }

  /** Re-evaluates the state if it may have changed. */
  refresh(): void {
    if (this.#isStale || this.#context.now >= this.nextDeadline()) this.evaluate();
  }

  /** Re-evaluates the state. */
  evaluate(): void {
    const view = this.#view;
    this.#isStale = false;
    if (view === undefined) return;
    const decision = this.decision;
    if (this.#context.isSuperseded || this.#context.nameTakenUntil !== undefined) {
      this.#leaseEnds = forever;
      const reason = this.#context.isSuperseded ? supersededReason : "another machine is using this node's name";
      return this.#become('lost', view, reason);
    }
    if (this.#frozen) {
      this.#leaseEnds = forever;
      if (this.#state.state === 'lost') return this.#become('lost', view, 'the membership is changing');
      return this.#becomeUncertain(view, 'the membership is changing');
    }
    if (decision === undefined) return;
    if (this.#decidedWithDevice !== this.#deviceGranted) return this.#decide();
    if (!decision.ok) {
      this.#leaseEnds = this.#deviceGranted ? this.#deviceUntil : forever;
      const waitsUntil = Math.max(this.#activeSince + deviceWaitMs, this.#deviceExpectedBy);
      if (this.#isDeviceNeeded && this.#context.now < waitsUntil) {
        this.#leaseEnds = Math.min(this.#leaseEnds, waitsUntil);
        return this.#becomeUncertain(view, `${decision.reason}; waiting for the device`);
      }
      return this.#become('lost', view, decision.reason);
    }
    const nodes = this.#leaseNodes(view);
    if (!this.#context.policy.enough(nodes, this.memory, this.#deviceGranted, decision)) {
      const awaited = this.isVoteCounted ? "the members' confirmation" : 'the disk';
      return this.#becomeUncertain(view, `${decision.reason}; waiting for ${awaited}`);
    }
    this.#hasTimedOut = false;
    this.#become('held', view, decision.reason);
  }

  get #uncertainUntil(): number {
    return this.#state.state === 'uncertain' ? this.#state.since + this.#context.timing.uncertainMs : forever;
  }

  /**
   * Resources keep running while quorum is uncertain, so that state has a time limit. After it, `no-quorum-policy`
   * applies.
   */
  #becomeUncertain(view: View, reason: string): void {
    this.#hasTimedOut ||= this.#context.now >= this.#uncertainUntil;
    if (!this.#hasTimedOut) return this.#become('uncertain', view, reason);
    this.#become('lost', view, `${reason}; timed out after ${this.#context.timing.uncertainMs / 1000} s`);
  }

  #become(state: QuorumState['state'], view: View, reason: string): void {
    const before = this.#state;
    if (before.state === state && sameTag(before.view, view.tag) && before.reason === reason) return;
    const exclusive = this.decision?.exclusive === true && state === 'held';
    const hasChanged =
      before.state !== state ||
      !sameTag(before.view, view.tag) ||
      state === 'lost' ||
      exclusive !== (before.exclusiveAfterMs !== undefined); // two-node mode has started or ended
    const lease = exclusiveAfter(this.#context.timing.leaseMs);
    this.#state = {
      state,
      view: view.tag,
      since: before.state === state ? before.since : this.#context.now,
      ...(exclusive ? { exclusiveAfterMs: Math.max(lease, this.#deviceExclusiveMs) } : {}),
      ...(this.#context.isSuperseded ? { isSuperseded: true } : {}),
      reason,
      ...(this.decision === undefined || this.#frozen ? {} : { decision: this.decision }),
    };
    if (hasChanged) this.#context.emit({ type: 'quorum', state: this.#state });
  }

  nextDeadline(): number {
    return Math.min(this.#leaseEnds, this.#uncertainUntil);
  }
}
