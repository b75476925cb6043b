/**
 * Ranks nodes for a resource: by higher score; more free capacity (`placement-strategy=balanced` only); fewer resources
 * assigned so far; the current node; then by name. With `minimal`, the name directly follows the score, which packs
 * resources onto few nodes.
 */
import { INFINITY } from '@systole/cib';
import { ABSENT, type PlacementState } from './placement-state.ts';

/** Indexes of the allowed nodes, best first. `preferred` is the resource's current node, or `NOWHERE`. */
export function sortedNodeSlots(state: PlacementState, scores: Int32Array, preferred: number): number[] {
  const allowed: number[] = [];
  for (let at = 0; at < scores.length; at += 1) if (scores[at] !== ABSENT) allowed.push(at);
  return allowed.sort((a, b) => compareNodes(state, scores, preferred, a, b));
}

/** Negative if node `a` is better than `b`. */
export function compareNodes(
  state: PlacementState,
  scores: Int32Array,
  preferred: number,
  a: number,
  b: number,
): number {
  const first = state.nodeSlots[a];
  const second = state.nodeSlots[b];
  if (first === undefined || second === undefined) return 0;
  const firstScore = first.isAvailable ? (scores[a] ?? -INFINITY) : -INFINITY;
  const secondScore = second.isAvailable ? (scores[b] ?? -INFINITY) : -INFINITY;
  if (firstScore !== secondScore) return secondScore - firstScore;
  const strategy = state.clusterState.options.placementStrategy;
  if (strategy !== 'minimal') {
    if (strategy === 'balanced') {
      const capacity = first.free.compare(second.free);
      if (capacity !== 0) return capacity;
    }
    if (first.placed !== second.placed) return first.placed - second.placed;
    if (a === preferred) return -1;
    if (b === preferred) return 1;
  }
  return (state.nameRank[a] ?? 0) - (state.nameRank[b] ?? 0);
}
