/** Counts the instances of a clone that will start sooner or later. A replicated store waits for them before its first promotion. */
import { INFINITY } from '@systole/cib';
import { type CloneInstance, type Node, primitivesOf } from '../../observe/cluster-state.ts';
import { isAllowed, locationScore, locationsFor } from '../../placement/scope.ts';
import type { Decisions } from '../decide/outcomes.ts';

export function expectedInstances({ state, constraints, targetOf }: Decisions, clone: CloneInstance): number {
  const instances = primitivesOf(clone);
  // A rule may depend on attributes that an absent node has not published yet.
  const isBanned = (node: Node): boolean =>
    instances.every(
      (one) =>
        !isAllowed(state, constraints, one, node) ||
        locationsFor(constraints, one).some(
          (location) => location.id === location.constraintId && (locationScore(location, node) ?? 0) <= -INFINITY,
        ),
    );
  const isAbsent = (node: Node): boolean =>
    !node.isOnline ||
    node.isUnclean ||
    node.isStandby ||
    node.isMaintenance ||
    node.isShutdown ||
    instances.some(({ failCounts }) => (failCounts.get(node) ?? 0) > 0);
  const expected = state.nodes.filter(
    (node) => instances.some((one) => targetOf(one) === node) || (isAbsent(node) && !isBanned(node)),
  );
  return Math.min(clone.max, expected.length);
}
