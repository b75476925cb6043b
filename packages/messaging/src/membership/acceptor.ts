/**
 * A node's promises: an attempt at a view, proposed by another node or by itself, is promised to or refused, and then
 * carried out when its installation comes.
 *
 * From its promise on a node is frozen: there is no way back into the old view, because the promise may already be part of
 * an installation elsewhere. Attempts are numbered, and only a strictly greater number is promised to.
 */
import type { NodeId, QuorumMemory } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { Frame, InstallationFrame, ProposalFrame } from '../wire/frames.ts';
import type { Initiator } from './initiator.ts';
import { OwnPromises } from './own-promises.ts';
import { rangesMax } from '../wire/limits.ts';
import type { ProposalCheck } from './proposal-check.ts';
import { AcceptedAttempt } from './accepted-attempt.ts';
import type { Peers } from '../peers/peers.ts';
import type { CurrentView } from './current-view.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import type { ViewTag } from '../view/view.ts';
import { sameTag, tagOf } from '../view/view-tag.ts';

interface Promised {
  readonly tag: ViewTag;
  readonly initiator: NodeId;
}

/** Where this node stands beside its view. */
interface MembershipState {
  readonly isLeaving: boolean;
  /** A pause of its own forbids to judge others. */
  readonly isHolding: boolean;
  /** Members seen in a newer view without us, and the heartbeat that said so. */
  readonly leftUsBehind: Map<NodeId, number>;
  highestNumber: number;
  send(node: NodeId, frame: Frame): void;
  scheduleEvaluation(): void;
  /** Returns the number that a view of these nodes must exceed, and makes later attempts do so. */
  applyRestartFloor(nodes: readonly NodeId[], memories?: readonly QuorumMemory[]): number;
  /** The attempt this node took part in is over without a view: another one is needed. */
  wantAnother(): void;
}

export class Acceptor {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #quorum: QuorumTracker;
  readonly #currentView: CurrentView;
  readonly #initiator: Initiator;
  readonly #proposalCheck: ProposalCheck;
  readonly #membership: MembershipState;
  readonly #ownPromises: OwnPromises;
  #promised: Promised;
  acceptedAttempt: AcceptedAttempt | undefined;

  /** The first promise is to the view this node begins in, which is its own. */
  constructor(
    context: EngineContext,
    peers: Peers,
    quorum: QuorumTracker,
    currentView: CurrentView,
    initiator: Initiator,
    proposalCheck: ProposalCheck,
    at: MembershipState,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#quorum = quorum;
    this.#currentView = currentView;
    this.#initiator = initiator;
    this.#proposalCheck = proposalCheck;
    this.#membership = at;
    this.#promised = { tag: currentView.view.tag, initiator: context.self };
    this.#ownPromises = new OwnPromises(context.self, quorum.memory.lineage);
    this.#ownPromises.add(currentView.view.tag.number);
  }

  /** No number up to this one is promised to again. */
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
    const refusal = this.#proposalCheck.refusalFor(from, frame, Math.max(this.#promised.tag.number, floor));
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
      this.#context.counters.add('attemptsAbandoned');
      this.#initiator.attempt = undefined;
    }
    this.#context.counters.add('proposalsAccepted');
    this.#promised = { tag, initiator: from };
    this.#ownPromises.add(tag.number);
    this.#membership.highestNumber = Math.max(this.#membership.highestNumber, tag.number);
    this.acceptedAttempt = this.#newAcceptedAttempt(tag, from, fromIncarnation);
    this.#currentView.order.frozen = true;
    this.#quorum.freeze();
    this.#promise(tag, from);
  }

  /** A member goes on to a newer view, and not with us. */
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
        features: this.#context.features,
        memory: this.#quorum.memory,
      },
    });
  }

  /** The attempt this node has promised to, not yet installed, if `tag` is its. */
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
    // Also after this node gave the attempt up: as long as it promised to nothing newer, it may still be carried out.
    if (!currentView.frozen || !sameTag(frame.attempt, this.#promised.tag) || from !== this.#promised.initiator) return;
    const group = frame.groups.find(({ view }) => sameTag(view, currentView.view.tag));
    if (
      group === undefined ||
      !group.members.includes(this.#context.self) ||
      currentView.order.log.received < group.cut
    )
      return;
    if (this.#mustSayFirst(frame) || this.#mustRenumber(frame)) return;
    currentView.install(frame, group.cut, group.members);
    this.#membership.send(from, { type: 'installed', view: currentView.view.tag });
  }

  /**
   * The members are about to count this node as one that remembers all that it has promised, and it learns from them that it does
   * not. Without its answer the view never begins; in the next attempt all know.
   */
  #mustSayFirst({ attempt, members, memories }: InstallationFrame): boolean {
    const own = memories[members.findIndex(({ node }) => node === this.#context.self)];
    // One that was never in a quorate view counts so anyway.
    if (own === undefined || own.lineage === 0 || own.hasForgotten === true) return false;
    if (this.#quorum.memory.hasForgotten === true) return true;
    if (!this.#ownPromises.wereGivenElsewhere(memories)) return false;
    this.#quorum.forgets();
    this.#context.report('diskIsOld', { view: attempt.number });
    this.#giveUp(attempt);
    return true;
  }

  /** Only the installation shows whether the voters have changed while this node was down. */
  #mustRenumber({ attempt, members, memories }: InstallationFrame): boolean {
    const nodes = members.map(({ node }) => node);
    if (attempt.number > this.#membership.applyRestartFloor(nodes, memories)) return false;
    this.#giveUp(attempt);
    return true;
  }

  #giveUp(tag: ViewTag): void {
    if (this.#initiator.attempt !== undefined && sameTag(this.#initiator.attempt.tag, tag))
      this.#initiator.attempt = undefined;
    if (this.acceptedAttempt !== undefined && sameTag(this.acceptedAttempt.tag, tag)) this.acceptedAttempt = undefined;
    this.#membership.wantAnother();
  }

  /** The view of the attempt promised to is installed; its activation is awaited, also where the attempt was given up. */
  installed(tag: ViewTag): void {
    const { initiator } = this.#promised;
    const incarnation =
      initiator === this.#context.self ? this.#context.incarnation : (this.#peers.get(initiator)?.incarnation ?? 0);
    this.acceptedAttempt ??= this.#newAcceptedAttempt(tag, initiator, incarnation);
    this.acceptedAttempt.isInstalled = true;
    this.acceptedAttempt.since = this.#context.now;
  }

  /** Asks again for what is missing; gives the attempt up when its initiator is gone or takes too long. */
  checkDeadlines(): void {
    const { acceptedAttempt } = this;
    if (acceptedAttempt === undefined) return;
    acceptedAttempt.tick(this.#currentView.order);
    if (this.#initiator.attempt !== undefined) return; // the initiator's own deadlines decide
    const initiator = this.#peers.get(acceptedAttempt.initiator);
    const isInitiatorGone =
      acceptedAttempt.initiator !== this.#context.self &&
      !this.#membership.isHolding &&
      (initiator === undefined ||
        initiator.incarnation !== acceptedAttempt.initiatorIncarnation ||
        !this.#peers.isHeard(initiator));
    if (!isInitiatorGone && !acceptedAttempt.isOverdue) return;
    this.acceptedAttempt = undefined;
    this.#membership.wantAnother();
  }
}
