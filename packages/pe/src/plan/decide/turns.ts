/** Decides which outdated instances restart now, and which keep running as they are, because it is not their turn. */
import type { RestartReason, Roll, Seat } from '../../constraints/roll.ts';
import {
  type CloneInstance,
  cloneOf,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../../observe/cluster-state.ts';
import { hasUnhealthyCopy } from '../../observe/failure-backoff.ts';
import { restartingTogether } from '../../observe/restart-requests.ts';
import type { Situation } from './situation.ts';

export interface Turns {
  /** These copies keep their definition and monitors. Added members do not start, and removed ones do not stop. */
  readonly waiting: ReadonlySet<PrimitiveInstance>;
  /** The copies whose turn it is, if their own definition does not show why they restart. */
  readonly restarting: ReadonlyMap<PrimitiveInstance, RestartReason>;
}

export function turnsIn(situation: Situation): Turns {
  const { state, constraints, targetOf } = situation;
  const waiting = new Set<PrimitiveInstance>();
  const restarting = new Map<PrimitiveInstance, RestartReason>(
    restartingTogether(state).map((one) => [one, 'requested']),
  );
  // A trial has only some of the resources.
  for (const roll of new Set(state.roots.flatMap((root) => constraints.rolls.get(root) ?? []))) {
    const clones = new Set([...roll.standbys, ...roll.prerequisites]);
    const placed = Map.groupBy([...clones].flatMap(primitivesOf), targetOf);
    const isOpen = isNextDue(situation, roll, placed);
    for (const seat of roll.outdated) {
      const here = placed.get(seat.node) ?? [];
      if ((isOpen && seat === roll.outdated[0]) || needsNoTurn(roll, seat, here)) {
        for (const [instance, reason] of seat.restartReasons) restarting.set(instance, reason);
        continue;
      }
      for (const one of here) if (seat.added.has(one.configId) || seat.running.includes(one)) waiting.add(one);
      for (const one of seat.running)
        if (
          one.parent === undefined &&
          !one.isFailed &&
          here.some((part) => cloneOf(part) === roll.formerMembers.get(one))
        )
          waiting.add(one);
    }
  }
  return { waiting, restarting };
}

type Placed = ReadonlyMap<Node | undefined, readonly PrimitiveInstance[]>;

/** What only placement shows: no other instance is about to start, one of them stays, and the clients have left. */
function isNextDue({ targetOf }: Situation, roll: Roll, placed: Placed): boolean {
  const { state, outdated, peers, prerequisites, followers } = roll;
  const [{ node: next, update }] = outdated;
  if (state.type !== 'ready') return false;
  const added = new Map(outdated.map((seat) => [seat.node, seat.added]));
  for (const [node, here] of placed) {
    if (node === undefined || node === next) continue;
    const canStart = prerequisites.every((clone) => here.some((one) => cloneOf(one) === clone));
    const isStarting = (one: PrimitiveInstance): boolean =>
      !one.activeNodes.includes(node) && added.get(node)?.has(one.configId) !== true;
    if (canStart && here.some(isStarting)) return false;
  }
  if (update !== 'restart') return true;
  const stays = ({ node, running }: Seat): boolean =>
    running.every((one) => one.parent === undefined || targetOf(one) === node);
  // After an interrupted migration, the address stays on the source node until it is stopped there.
  const isLeaving = (one: PrimitiveInstance): boolean =>
    (one.activeNodes.includes(next) || (one.isManaged && one.leftovers.includes(next))) && targetOf(one) !== next;
  return (peers.length === 0 || peers.some(stays)) && !followers.some(isLeaving);
}

/** An instance that does not work has nothing to lose, and the update may be its fix. */
function needsNoTurn({ standbys, formerMembers }: Roll, seat: Seat, placed: readonly PrimitiveInstance[]): boolean {
  const isDown = (one: PrimitiveInstance): boolean =>
    one.isFailed || (one.copies.length === 0 && !seat.added.has(one.configId));
  // The members of a group can start only in their new order.
  if (seat.hasOtherMembers && placed.some(isDown)) return true;
  // A new check has no effect until it has passed once.
  if (seat.update === 'monitor' && seat.isFailing) return true;
  // A healthy hot standby that restarts with it does have something to lose.
  const unhealthy = seat.running.filter(({ histories }) => histories.some(hasUnhealthyCopy));
  const runs = (clone: CloneInstance, copies: readonly PrimitiveInstance[]): boolean =>
    copies.some((one) => (formerMembers.get(one) ?? cloneOf(one)) === clone);
  return unhealthy.length > 0 && standbys.every((clone) => runs(clone, unhealthy) || !runs(clone, seat.running));
}
