/**
 * Whether this node may act: the decision for the view, and the lease under it.
 *
 * The decision is the policy's, made once all members have the view, from the memories that its installation carried.
 * The lease is ours: a node is quorate only while members with enough votes have, within a lease, echoed a heartbeat of
 * it from inside this very view, active and not promised to another. A member that promises elsewhere stops echoing so;
 * hence the old side is `uncertain` at the latest a lease after that promise, on its own clock, and the new side knows
 * from when on it is alone: `exclusiveAfterMs`.
 *
 * The memory is saved in the background. A node's vote counts, here and at its peers, while the record on its disk covers the
 * view (`saved-record.ts`).
 */
import type { NodeId, QuorumMemory, QuorumReport } from '@systole/kernel';
import { type EngineContext, forever, never } from '../context/engine-context.ts';
import type { Peer, Peers } from '../peers/peers.ts';
import type { Decision } from '../context/quorum-policy.ts';
import type { EngineInput, QuorumState, StateRecord } from '../context/contract.ts';
import type { SavedRecordTracker } from './saved-record.ts';
import type { View, ViewTag } from '../view/view.ts';
import { noView, sameTag } from '../view/view-tag.ts';

/** Clocks may differ by a percent, and a margin for the steps in between. */
const exclusiveAfter = (leaseMs: number): number => Math.ceil(1.01 * leaseMs) + 50;

/**
 * A new view that may act only with the device's vote waits so long for it before it counts as lost: an arbiter hears of
 * the view at once, waits 1.5 s at most for voters that it has not heard, and says no as long as the last reports of those
 * who are gone speak for the view before. (Simulator, seed 30006: services were stopped at each failover of two nodes and
 * an arbiter, and started again.) Stonith's `withoutQuorumMs` must be longer.
 */
const deviceWaitMs = 2000;

export class QuorumTracker {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #saved: SavedRecordTracker;
  readonly #recordOf: (memory: QuorumMemory) => StateRecord;
  /** The disk may still have an older one. */
  memory: QuorumMemory;
  /** This run of the engine has been in a view with enough votes. */
  hasBeenQuorate = false;
  #reports: readonly QuorumReport[] = [];
  #view: View | undefined;
  #activeSince = never;
  decision: Decision | undefined;
  /** Quorum has been uncertain for too long, and counts as lost until it is held again. */
  #hasTimedOut = false;
  #frozen = false;
  #state: QuorumState;
  #deviceUntil = never;
  #deviceView: ViewTag = noView;
  #deviceExclusiveMs = 0;
  /** The device knows that the members of this view alone have the newest state, or keeps no such note. */
  #isNoted = false;
  /** The last view whose state the application has on disk. */
  #storedView: ViewTag = noView;
  #newestOn: readonly NodeId[] | undefined;
  #decidedWithDevice = false;
  /** The view may act with the device's vote, and not without it. */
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
      reason: 'no view is active',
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

  /** The view may act by its votes; lease and disk apart. */
  get isViewQuorate(): boolean {
    return this.#view !== undefined && !this.#frozen && this.decision?.ok === true;
  }

  /** This node confirms the view, to itself and in its heartbeats. */
  get isVoteCounted(): boolean {
    return this.#view === undefined || this.#saved.covers(this.#view.tag.number, this.memory);
  }

  deviceLeaseMs(): number {
    if (this.#view === undefined || !sameTag(this.#deviceView, this.#view.tag)) return 0;
    return Math.max(0, this.#deviceUntil - this.#context.now);
  }

  get isDeviceNeeded(): boolean {
    return this.#isDeviceNeeded;
  }

  get #deviceGranted(): boolean {
    return this.deviceLeaseMs() > 0;
  }

  /**
   * Whether an entry is durable on the disks of these nodes (ascending). The device's vote has no disk behind it: it counts only
   * where all members have the entry and the device knows that no other node has.
   */
  isDurableOn(nodes: readonly NodeId[]): boolean {
    const { policy } = this.#context;
    if (policy.enough(nodes, this.memory, false, this.decision)) return true;
    if (!policy.enough(nodes, this.memory, this.#deviceGranted, this.decision)) return false;
    return this.#view?.members.every(({ node }) => nodes.includes(node)) === true && this.#isNoted;
  }

  /** Passed on with the grant: the sequencer may have no path to the device. */
  get isUnnoted(): boolean {
    return !this.#isNoted && this.#deviceGranted;
  }

  /** A device must not count this node among those that have the state of this view. */
  isUnstored(view: ViewTag): boolean {
    if (this.memory.base.deviceVotes === 0) return false;
    return !sameTag(view, this.#storedView) || this.#saved.lineage < view.number;
  }

  /** The members that a device may count so: none before this node is one of them, since earlier releases never say no. */
  storedOn({ tag, members }: View): readonly NodeId[] {
    if (this.memory.base.deviceVotes === 0 || this.isUnstored(tag)) return [];
    const hasStored = (node: NodeId): boolean => {
      const heartbeat = this.#peers.get(node)?.heartbeat;
      return heartbeat !== undefined && sameTag(heartbeat.view, tag) && heartbeat.quorate && !heartbeat.unstored;
    };
    return members.map(({ node }) => node).filter((node) => node === this.#context.self || hasStored(node));
  }

  /** Without the device's vote this view would be no quorum. */
  get reliesOnDevice(): boolean {
    if (this.#view === undefined || !this.#deviceGranted) return false;
    const nodes = this.#view.members.map(({ node }) => node).toSorted((a, b) => a - b);
    return !this.#context.policy.enough(nodes, this.memory, false, this.decision);
  }

  /** Whether nodes (ascending) would, for all this node knows: for choosing whom to merge with. */
  wouldBeQuorum(nodes: readonly number[]): boolean {
    return this.#context.policy.enough(nodes, this.memory, false, undefined);
  }

  /** This node promised, or installed a view that is not active: nothing is certain. */
  freeze(): void {
    this.#frozen = true;
    this.evaluate();
  }

  /** A new view: what members confirmed of the one before counts no more. */
  installed(): void {
    for (const peer of this.#peers.all) peer.confirmedAt = never;
  }

  activated(view: View, reports: readonly QuorumReport[]): void {
    this.#view = view;
    this.#isNoted = false;
    this.#newestOn = undefined;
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
    this.decision = decision;
    this.hasBeenQuorate ||= decision.ok;
    const isOtherwiseOk = (): boolean =>
      this.#context.policy.decide({ ...input, deviceGranted: !this.#decidedWithDevice }).ok;
    this.#isDeviceNeeded = decision.ok === this.#decidedWithDevice && decision.ok !== isOtherwiseOk();
    this.change(decision.memory);
    this.evaluate();
  }

  /** Makes `memory` this node's immediately, and saves it if it is new. `done` is called when it is on disk. */
  change(memory: QuorumMemory, done?: () => void): void {
    if (done === undefined && JSON.stringify(memory) === JSON.stringify(this.memory)) return;
    this.memory = memory;
    this.#saved.save(this.#recordOf(memory), done);
  }

  /** The operator's word, or a base that moved on: decided again with it in place of what this node reported. */
  replaceMemory(memory: QuorumMemory): void {
    this.change(memory);
    this.#reports = this.#reports.map((report) =>
      report.node === this.#context.self ? { ...report, memory } : report,
    );
    if (!this.#frozen) this.#decide();
  }

  /** Something was promised in this node's name that it does not know of. */
  forgets(): void {
    this.change({ ...this.memory, hasForgotten: true });
  }

  /** The state of this view is on disk: what this node had forgotten it has again. */
  remembers(view: ViewTag): void {
    this.#storedView = view;
    const { hasForgotten, ...memory } = this.memory;
    if (hasForgotten === true) this.change(memory);
  }

  /** The base moved on by an ordered change: every member replaces it at the same place of the order. */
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
    if (this.#view === undefined || !sameTag(input.view, this.#view.tag)) return;
    const wasNewestOn = this.#newestOn?.join();
    this.#newestOn = input.newestOn;
    if (input.vote === 'grant')
      this.#deviceGrant(input.view, input.leaseUntil, input.exclusiveAfterMs, input.isNoted !== false);
    else if (input.vote === 'deny' && sameTag(input.view, this.#deviceView)) {
      this.#isNoted = false;
      this.#deviceUntil = never;
      this.#decide();
    } else if (wasNewestOn !== this.#newestOn?.join()) this.#decide();
  }

  /**
   * A member tells of its grant, but not how long those who had the vote before may still believe in it: never longer than
   * the lease that it has now, since the device waits for their silence before it gives the vote to others.
   */
  deviceGrantPassedOn(view: ViewTag, until: number, isNoted: boolean): void {
    const left = this.#deviceGranted ? 0 : exclusiveAfter(Math.max(0, until - this.#context.now));
    this.#deviceGrant(view, until, left, isNoted);
  }

  /** A grant for the present view, from the device or passed on by a member. */
  #deviceGrant(view: ViewTag, until: number, exclusiveAfterMs: number, isNoted: boolean): void {
    if (this.#view === undefined || !sameTag(view, this.#view.tag) || until <= this.#context.now) return;
    const before = this.#deviceGranted;
    this.#isNoted ||= isNoted;
    if (!sameTag(view, this.#deviceView)) this.#deviceExclusiveMs = 0;
    this.#deviceUntil = sameTag(view, this.#deviceView) ? Math.max(this.#deviceUntil, until) : until;
    this.#deviceView = view;
    this.#deviceExclusiveMs = Math.max(this.#deviceExclusiveMs, exclusiveAfterMs);
    if (!before) this.#decide();
  }

  /** The nodes whose confirmation is younger than the lease, ascending; notes when the next of them runs out. */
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

  /** This node slept for so long while its clock stood: what it holds for confirmed a moment ago is older than that. */
  slept(ms: number): void {
    for (const peer of this.#peers.all) peer.confirmedAt = never;
    this.#deviceUntil -= ms;
    this.evaluate();
  }

  /** A member has confirmed. What is held by older words is looked at again just before they run out, so that this wakes nobody. */
  confirmed(): void {
    const { now, timing } = this.#context;
    if (!this.isHeld || this.#leaseEnds - now <= 3 * timing.heartbeatMs) this.#isStale = true;
  }

  /** A member has promised to go elsewhere, or has gone: it will not confirm again, and what it said before is void. */
  withdrawn(peer: Peer): void {
    if (peer.confirmedAt === never) return;
    peer.confirmedAt = never;
    this.#isStale = true;
  }

  /** Brings the state up to now, if anything can have changed since the last time. */
  refresh(): void {
    if (this.#isStale || this.#context.now >= this.nextDeadline()) this.evaluate();
  }

  /** Brings the state up to now. */
  evaluate(): void {
    const view = this.#view;
    this.#isStale = false;
    if (view === undefined) return;
    const decision = this.decision;
    if (this.#context.nameTakenUntil !== undefined) {
      this.#leaseEnds = forever;
      return this.#become('lost', view, 'another machine has the name of this node in the cluster');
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
      const waitsUntil = this.#activeSince + deviceWaitMs;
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

  /** Services keep running while quorum is uncertain, so that state has a time limit. Then `no-quorum-policy` applies. */
  #becomeUncertain(view: View, reason: string): void {
    this.#hasTimedOut ||= this.#context.now >= this.#uncertainUntil;
    if (!this.#hasTimedOut) return this.#become('uncertain', view, reason);
    this.#become('lost', view, `${reason}; timed out after ${this.#context.timing.uncertainMs / 1000} s`);
  }

  #become(state: QuorumState['state'], view: View, reason: string): void {
    const before = this.#state;
    if (before.state === state && sameTag(before.view, view.tag) && before.reason === reason) return;
    const isNews = before.state !== state || !sameTag(before.view, view.tag) || state === 'lost';
    const exclusive = this.decision?.exclusive === true && state === 'held';
    const lease = exclusiveAfter(this.#context.timing.leaseMs);
    this.#state = {
      state,
      view: view.tag,
      since: before.state === state ? before.since : this.#context.now,
      ...(exclusive ? { exclusiveAfterMs: Math.max(lease, this.#deviceExclusiveMs) } : {}),
      reason,
      ...(this.decision === undefined || this.#frozen ? {} : { decision: this.decision }),
    };
    if (isNews) this.#context.emit({ type: 'quorum', state: this.#state });
  }

  nextDeadline(): number {
    return Math.min(this.#leaseEnds, this.#uncertainUntil);
  }
}
