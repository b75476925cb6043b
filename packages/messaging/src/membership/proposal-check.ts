/** Decides whether this node may promise to a proposed view, and gives the reason if not. */
import type { NodeId } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { Evaluation } from './evaluation.ts';
import type { ProposalFrame, RefusalFrame } from '../wire/frames.ts';
import { numberMax } from '../wire/limits.ts';
import type { Peers } from '../peers/peers.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import type { Identity, View } from '../view/view.ts';

/** The part of `Membership` that the check uses. */
interface MembershipState {
  readonly view: View;
  readonly active: boolean;
  readonly frozen: boolean;
  /** True after a local pause, while peers must not be suspected. */
  readonly isHolding: boolean;
  rankOf(node: NodeId): number;
  isMember(node: NodeId): boolean;
  heldOutMs(node: NodeId): number;
}

export class ProposalCheck {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #quorum: QuorumTracker;
  readonly #evaluation: Evaluation;
  readonly #membership: MembershipState;

  constructor(
    context: EngineContext,
    peers: Peers,
    quorum: QuorumTracker,
    evaluation: Evaluation,
    at: MembershipState,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#quorum = quorum;
    this.#evaluation = evaluation;
    this.#membership = at;
  }

  /**
   * Returns the reason to refuse a proposal, if any. Its number must be strictly greater than every number promised
   * before.
   */
  refusalFor(
    from: NodeId,
    { attempt: tag, members }: ProposalFrame,
    promisedNumber: number,
  ): Pick<RefusalFrame, 'why' | 'missing'> | undefined {
    const { counters, self } = this.#context;
    if (tag.number <= promisedNumber || tag.number > numberMax) {
      counters.refusedStale += 1;
      return { why: 'stale', missing: [] };
    }
    const isForeign = from !== self && !this.#membership.isMember(from);
    const missing = members.filter((member) => !this.#isAcceptable(member)).map(({ node }) => node);
    if (missing.length > 0) {
      counters.refusedCannotHear += 1;
      return { why: 'cannotHear', missing };
    }
    if (isForeign && this.#membership.active && !this.#membership.frozen && this.#quorum.isViewQuorate) {
      const dropped = this.#membership.view.members.some(({ node, incarnation }) => {
        if (node === self || members.some((member) => member.node === node)) return false;
        const peer = this.#peers.get(node);
        return (
          peer !== undefined &&
          peer.incarnation === incarnation &&
          !this.#evaluation.isLeaving(peer) &&
          this.#peers.isMutual(peer)
        );
      });
      if (dropped) {
        counters.refusedWouldDrop += 1;
        return { why: 'wouldDrop', missing: [] };
      }
    }
    if (this.#membership.active && !this.#membership.frozen && this.#quorum.isViewQuorate) {
      const heldOut = members.filter(
        ({ node }) => !this.#membership.isMember(node) && this.#membership.heldOutMs(node) > 0,
      );
      if (heldOut.length > 0) {
        counters.refusedWouldDrop += 1;
        return { why: 'wouldDrop', missing: [] };
      }
    }
    return undefined;
  }

  /**
   * A proposed member must be reachable (not checked just after a local pause). It must not be a new incarnation of a
   * current member, because the old one has to be removed first.
   */
  #isAcceptable({ node, incarnation }: Identity): boolean {
    const member = this.#membership.view.members[this.#membership.rankOf(node)];
    if (member !== undefined && member.incarnation !== incarnation) return false;
    return this.#membership.isHolding || this.#peers.hears(node, incarnation);
  }
}
