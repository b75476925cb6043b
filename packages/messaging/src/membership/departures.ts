/**
 * Classifies departures from the view: announced, lost, restarted, partially connected or too slow. Only an announced
 * departure is clean, and only if all survivors know of it, either from the old view's total order or from the new
 * view's installation. Local observation is never enough: members would disagree on whether the node is clean, and
 * their replicas would diverge.
 */
import type { NodeId } from '@systole/kernel';
import type { FlapDamping } from './flap-damping.ts';
import type { Peers } from '../peers/peers.ts';
import type { Departure, DepartureCause } from '../context/contract.ts';
import type { Identity, Member, View } from '../view/view.ts';

export class Departures {
  readonly #peers: Peers;
  readonly #damping: FlapDamping;
  /** Nodes that have announced their departure, each with the incarnation that is leaving. */
  readonly leaving = new Map<NodeId, number>();
  /** The subset of `leaving` whose departure has been delivered in the current view's total order. */
  readonly ordered = new Map<NodeId, number>();
  /** Nodes that left cleanly since the last view. */
  leftCleanly: readonly NodeId[] = [];

  constructor(peers: Peers, damping: FlapDamping) {
    this.#peers = peers;
    this.#damping = damping;
  }

  /**
   * The departures known to this node, for an installation that it sends. Omits nodes that are no longer configured.
   */
  leavers(): Identity[] {
    return [...this.leaving]
      .filter(([node]) => this.#peers.get(node) !== undefined)
      .map(([node, incarnation]) => ({ node, incarnation }));
  }

  /** For the log: the local evidence for excluding each current member that is not in `nodes`. */
  evidence(view: View, nodes: readonly NodeId[]): readonly Record<string, unknown>[] {
    return view.members.flatMap(({ node, incarnation }) => {
      const peer = this.#peers.get(node);
      if (nodes.includes(node) || peer === undefined) return [];
      const silenceMs = this.#peers.silence(peer);
      return [{ node, cause: this.#cause(node, incarnation), silenceMs, limitMs: this.#peers.limit(peer) }];
    });
  }

  /**
   * Returns the departures between the old view and the new one, and records the unclean ones for flap damping. `left`
   * comes from the new view's installation. The old view must have been delivered up to its cut.
   */
  between(old: View, members: readonly Member[], left: readonly Identity[]): Departure[] {
    const gone = old.members.filter(
      ({ node, incarnation }) => !members.some((member) => member.node === node && member.incarnation === incarnation),
    );
    const departures = gone.map(({ node, incarnation }): Departure => {
      if (this.#isAgreed(node, incarnation, left)) return { node, incarnation, cause: 'left' };
      const peer = this.#peers.get(node);
      const cause = this.#observed(node, incarnation);
      const silence = peer === undefined || cause !== 'lost' ? {} : { silentMs: Math.round(this.#peers.silence(peer)) };
      return { node, incarnation, cause, ...silence };
    });
    this.ordered.clear();
    this.leftCleanly = departures.filter(({ cause }) => cause === 'left').map(({ node }) => node);
    for (const { node, cause } of departures) {
      if (cause !== 'left') this.#damping.departed(node, cause === 'laggard');
    }
    return departures;
  }

  #isAgreed(node: NodeId, incarnation: number, left: readonly Identity[]): boolean {
    if (this.ordered.get(node) === incarnation) return true;
    return left.some((leaver) => leaver.node === node && leaver.incarnation === incarnation);
  }

  #cause(node: NodeId, incarnation: number): DepartureCause {
    return this.leaving.get(node) === incarnation ? 'left' : this.#observed(node, incarnation);
  }

  #observed(node: NodeId, incarnation: number): DepartureCause {
    const peer = this.#peers.get(node);
    if (peer === undefined) return 'lost'; // no longer configured
    if (peer.incarnation !== incarnation) return 'restarted';
    if (this.#damping.isEvicted(node)) return 'laggard';
    return this.#peers.isHeard(peer) ? 'partial' : 'lost';
  }
}
