/**
 * The acceptor role in a view change. It promises or refuses proposals, including this node's own, and applies the
 * installation that follows.
 *
 * A promise freezes the node. It cannot return to its old view, because the promise may already be part of an
 * installation elsewhere. As in Paxos, a promise is given only to an attempt with a strictly higher number than any
 * promised before.
 */
import { invariant, type NodeId, type QuorumMemory } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { Evaluation } from './evaluation.ts';
import type { FlapDamping } from './flap-damping.ts';
import type { Frame, InstallationFrame, ProposalFrame, RefusalFrame } from '../wire/frames.ts';
import type { Initiator } from './initiator.ts';
import { OwnPromises } from './own-promises.ts';
import { numberMax, rangesMax } from '../wire/limits.ts';
import { AcceptedAttempt } from './accepted-attempt.ts';
import { memoryAmong } from '../context/generation.ts';
import type { Peers } from '../peers/peers.ts';
import type { CurrentView } from './current-view.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import type { Identity, ViewTag } from '../view/view.ts';
import { sameTag, tagOf } from '../view/view-tag.ts';

interface Promised {
  readonly tag: ViewTag;
  readonly initiator: NodeId;
}

/** The part of `Membership` that the acceptor uses. */
interface MembershipState {
  readonly isLeaving: boolean;
  /** True after a local pause, while peers must not be suspected. */
  readonly isHolding: boolean;
  /**
   * Members that have moved to a newer view without this node, each with the number of the heartbeat that showed it.
   */
  readonly leftUsBehind: Map<NodeId, number>;
  readonly damping: FlapDamping;
  highestNumber: number;
  send(node: NodeId, frame: Frame): void;
  scheduleEvaluation(): void;
  /** Returns the number that a view of these nodes must exceed, and makes later attempts do so. */
  applyRestartFloor(nodes: readonly NodeId[], memories?: readonly QuorumMemory[]): number;
  /** Requests a new attempt, because the one that this node took part in ended without a view. */
  wantAnother(): void;
}

export class Acceptor {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #quorum: QuorumTracker;
  readonly #currentView: CurrentView;
  readonly #initiator: Initiator;
  readonly #evaluation: Evaluation;
  readonly #membership: MembershipState;
  readonly #ownPromises: OwnPromises;
  #promised: Promised;
  acceptedAttempt: AcceptedAttempt | undefined;

  /** The initial promise is to the singleton view in which this node starts. */
  constructor(
    context: EngineContext,
    peers: Peers,
    quorum: QuorumTracker,
    currentView: CurrentView,
    initiator: Initiator,
    evaluation: Evaluation,
    membership: MembershipState,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#quorum = quorum;
    this.#currentView = currentView;
    this.#initiator = initiator;
    this.#evaluation = evaluation;
    this.#membership = membership;
    this.#promised = { tag: currentView.view.tag, initiator: context.self };
    this.#ownPromises = new OwnPromises(context.self, quorum.memory.lineage);
    this.#ownPromises.add(currentView.view.tag.number);
  }

  /** The highest number promised. No attempt with this number or a lower one is accepted. */
  get number(): number {
    return this.#promised.tag.number;
  }

  proposal(from: NodeId, fromIncarnation: number, frame: ProposalFrame): void {
    const { attempt: tag, members } = frame;
    const { self, incarnation, nameTakenUntil } = this.#context;
    if (this.#membership.isLeaving || nameTakenUntil !== undefined) return;
    if (!sameTag(tagOf(tag.number, from, fromIncarnation, members), tag)) return;
    if (!members.some((member) => member.node === self && member.incarnation === incarnation)) {
      this.#noteExcluded(from, tag);
      return;
    }
    if (sameTag(tag, this.#promised.tag) && from === this.#promised.initiator) {
      if (this.acceptedAttempt !== undefined && !this.acceptedAttempt.hasPlan && !this.acceptedAttempt.isInstalled)
        this.#promise(tag, from);
      return;
    }
    const floor = this.#membership.applyRestartFloor(members.map(({ node }) => node));
    const refusal = this.#refusalFor(from, frame, Math.max(this.#promised.tag.number, floor));
    if (refusal !== undefined) {
      this.#membership.send(from, {
        type: 'refusal',
        attempt: tag,
        highestNumber: this.#membership.highestNumber,
        ...refusal,
      });
      return;
    }
    if (this.#initiator.attempt !== undefined && !sameTag(this.#initiator.attempt.tag, tag)) {
      this.#context.counters.attemptsAbandoned += 1;
      this.#initiator.attempt = undefined;
    }
    this.#context.counters.proposalsAccepted += 1;
    invariant(tag.number > this.number, 'each promise has a higher number than the last');
    this.#promised = { tag, initiator: from };
    this.#ownPromises.add(tag.number);
    this.#membership.highestNumber = Math.max(this.#membership.highestNumber, tag.number);
    this.acceptedAttempt = this.#newAcceptedAttempt(tag, from, fromIncarnation);
    this.#currentView.order.frozen = true;
    this.#quorum.freeze();
    const generations = members.map(({ node }) => this.#peers.generationOf(node));
    this.#quorum.memory = memoryAmong(generations, this.#quorum.memory);
    this.#promise(tag, from);
  }

  /**
   * Returns the reason to refuse a proposal, if any. Its number must be strictly greater than every number promised
   * before.
   */
  #refusalFor(
    from: NodeId,
    { attempt: tag, members }: ProposalFrame,
    promisedNumber: number,
  ): Pick<RefusalFrame, 'why' | 'missing'> | undefined {
    const { counters } = this.#context;
    if (tag.number <= promisedNumber || tag.number > numberMax) {
      counters.refusedStale += 1;
      return { why: 'stale', missing: [] };
    }
    const missing = members.filter((member) => !this.#isAcceptable(member)).map(({ node }) => node);
    if (missing.length > 0) {
      counters.refusedCannotHear += 1;
      return { why: 'cannotHear', missing };
    }
    const current = this.#currentView;
    if (!current.active || current.frozen || !this.#quorum.isViewQuorate) return undefined;
    const dropsMember = !current.isMember(from) && this.#omitsReachableMember(members);
    const addsDamped = members.some(
      ({ node }) => !current.isMember(node) && this.#membership.damping.heldOutMs(node) > 0,
    );
    if (!dropsMember && !addsDamped) return undefined;
    counters.refusedWouldDrop += 1;
    return { why: 'wouldDrop', missing: [] };
  }

  /**
   * A proposed member must be reachable (not checked just after a local pause). It must not be a new incarnation of a
   * current member, because the old one has to be removed first.
   */
  #isAcceptable({ node, incarnation }: Identity): boolean {
    const member = this.#currentView.view.members[this.#currentView.rankOf(node)];
    if (member !== undefined && member.incarnation !== incarnation) return false;
    return this.#membership.isHolding || this.#peers.hears(node, incarnation);
  }

  #omitsReachableMember(proposed: readonly Identity[]): boolean {
    return this.#currentView.view.members.some(({ node, incarnation }) => {
      if (proposed.some((member) => member.node === node)) return false;
      const peer = this.#peers.get(node);
      return peer?.incarnation === incarnation && !this.#evaluation.isLeaving(peer) && this.#peers.isMutual(peer);
    });
  }

  /** Records that a member is moving to a newer view without this node. */
  #noteExcluded(from: NodeId, tag: ViewTag): void {
    const { leftUsBehind } = this.#membership;
    if (!this.#currentView.isMember(from) || tag.number <= this.#currentView.view.tag.number || leftUsBehind.has(from))
      return;
    leftUsBehind.set(from, this.#peers.get(from)?.heartbeat?.number ?? 0);
    this.#membership.scheduleEvaluation();
  }

  #newAcceptedAttempt(tag: ViewTag, initiator: NodeId, incarnation: number): AcceptedAttempt {
    return new AcceptedAttempt(this.#context, tag, initiator, incarnation, (node, answer) =>
      this.#membership.send(node, answer),
    );
  }

  #promise(tag: ViewTag, to: NodeId): void {
    const { order, active, view } = this.#currentView;
    const { protocol } = this.#context.configuration;
    this.#membership.send(to, {
      type: 'promise',
      attempt: tag,
      report: {
        view: view.tag,
        active,
        received: order.log.received,
        ranges: order.log.beyond(rangesMax),
        stable: order.stable,
        durable: order.durable,
        protocolMin: protocol.min,
        protocolMax: protocol.max,
        memory: this.#quorum.memory,
      },
    });
  }

  /** Returns the accepted attempt if its tag is `tag` and its view is not installed yet. */
  participationIn(tag: ViewTag): AcceptedAttempt | undefined {
    const { acceptedAttempt } = this;
    return acceptedAttempt !== undefined && !acceptedAttempt.isInstalled && sameTag(acceptedAttempt.tag, tag)
      ? acceptedAttempt
      : undefined;
  }

  installation(from: NodeId, frame: InstallationFrame): void {
    const currentView = this.#currentView;
    if (sameTag(frame.attempt, currentView.view.tag)) {
      this.#membership.send(from, { type: 'installed', view: currentView.view.tag });
      return;
    }
    // An attempt that this node abandoned can still be installed, provided that the node has promised nothing newer.
    if (!currentView.frozen || !sameTag(frame.attempt, this.#promised.tag) || from !== this.#promised.initiator) return;
    const group = frame.groups.find(({ view }) => sameTag(view, currentView.view.tag));
    if (
      group === undefined ||
      !group.members.includes(this.#context.self) ||
      currentView.order.log.received < group.cut
    )
      return;
    if (this.#mustReportAmnesia(frame) || this.#mustRenumber(frame)) return;
    currentView.install(frame, group.cut, group.members);
    this.#membership.send(from, { type: 'installed', view: currentView.view.tag });
  }

  /**
   * Whether to reject an installation that does not show this node's amnesia. The members would count on the node
   * having kept everything that it acknowledged, while the node knows, or learns from their memories, that it has not.
   * Without its reply the view is never activated, and the next attempt carries the corrected memory.
   */
  #mustReportAmnesia({ attempt, members, memories }: InstallationFrame): boolean {
    const own = memories[members.findIndex(({ node }) => node === this.#context.self)];
    // A node that has never been in a quorate view is already treated as having no state.
    if (own === undefined || own.lineage === 0 || own.hasForgotten === true) return false;
    if (this.#quorum.memory.hasForgotten === true) return true;
    if (!this.#ownPromises.wereGivenElsewhere(memories)) return false;
    this.#quorum.forgets();
    this.#context.report('diskIsOld', { view: attempt.number });
    this.giveUp(attempt);
    return true;
  }

  /**
   * Whether the view number is below the restart floor. Only the installation shows whether the voters changed while
   * this node was down.
   */
  #mustRenumber({ attempt, members, memories }: InstallationFrame): boolean {
    const nodes = members.map(({ node }) => node);
    if (attempt.number > this.#membership.applyRestartFloor(nodes, memories)) return false;
    this.giveUp(attempt);
    return true;
  }

  /** Ends this node's part in an attempt, as initiator and as member, and requests another. */
  giveUp(tag: ViewTag): void {
    if (this.#initiator.attempt !== undefined && sameTag(this.#initiator.attempt.tag, tag))
      this.#initiator.attempt = undefined;
    if (this.acceptedAttempt !== undefined && sameTag(this.acceptedAttempt.tag, tag)) this.acceptedAttempt = undefined;
    this.#membership.wantAnother();
  }

  /**
   * Records that the promised view is installed. The node then waits for activation, even if it had abandoned the
   * attempt.
   */
  installed(tag: ViewTag): void {
    const { initiator } = this.#promised;
    const incarnation =
      initiator === this.#context.self ? this.#context.incarnation : (this.#peers.get(initiator)?.incarnation ?? 0);
    this.acceptedAttempt ??= this.#newAcceptedAttempt(tag, initiator, incarnation);
    this.acceptedAttempt.isInstalled = true;
    this.acceptedAttempt.since = this.#context.now;
  }

  /** Retries recovery requests, and abandons the attempt if its initiator has failed or timed out. */
  checkDeadlines(): void {
    const { acceptedAttempt } = this;
    if (acceptedAttempt === undefined) return;
    acceptedAttempt.tick(this.#currentView.order);
    if (this.#initiator.attempt !== undefined) return; // this node leads the attempt, so the initiator's timeouts apply
    const { tag, initiator, initiatorIncarnation, isOverdue } = acceptedAttempt;
    const isInitiatorGone = !this.#membership.isHolding && !this.#peers.hears(initiator, initiatorIncarnation);
    if (isInitiatorGone || isOverdue) this.giveUp(tag);
  }
}
