/**
 * Keeps the numbers of quorate views increasing across restarts.
 *
 * Before restarting, this node may have confirmed views that never reached its disk (`quorum/saved-record.ts`). That is
 * harmless if other members of the next view are certain to know them. Otherwise the next view's number must exceed
 * every number that the saved record had reserved.
 */
import type { NodeId, QuorumMemory } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { Peers } from '../peers/peers.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import { reservedViews } from '../quorum/saved-record.ts';

export class RestartFloor {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #quorum: QuorumTracker;
  readonly #floor: number;

  /** `highestNumber` comes from the record that was on disk at startup. */
  constructor(context: EngineContext, peers: Peers, quorum: QuorumTracker, highestNumber: number) {
    this.#context = context;
    this.#peers = peers;
    this.#quorum = quorum;
    // Rounded up, so that nodes that restart together usually arrive at the same number in their first attempt.
    const floor = (Math.ceil(highestNumber / reservedViews) + 1) * reservedViews;
    this.#floor = quorum.memory.lineage === 0 ? 0 : floor;
  }

  /**
   * Returns the number that a view of `members` must exceed, or 0 if any number will do. `memories` are the members'
   * quorum memories, if known. If they disagree with this node about the voters, votes cannot be counted and the worst
   * case is assumed.
   */
  forView(members: readonly NodeId[], memories: readonly QuorumMemory[] = []): number {
    if (this.#quorum.hasBeenQuorate) return 0;
    const isWitness = (node: NodeId): boolean =>
      members.includes(node) && this.#peers.get(node)?.hasBeenQuorate === true;
    const unknown = this.#context.nodes.filter((node) => !isWitness(node));
    // A view that only this node was in has left no trace elsewhere.
    if (unknown.length < 2) return 0;
    const { memory } = this.#quorum;
    const isVoterSetInDoubt = memories.some(
      ({ base, pending }) =>
        pending !== undefined || base.generation !== memory.base.generation || base.revision !== memory.base.revision,
    );
    const couldBeQuorum = (nodes: readonly NodeId[]): boolean =>
      this.#context.policy.enough(
        nodes.toSorted((a, b) => a - b),
        memory,
        true,
        undefined,
      );
    return isVoterSetInDoubt || (couldBeQuorum(members) && couldBeQuorum(unknown)) ? this.#floor : 0;
  }
}
