/** Predicts that a move will not reach its target node, and why. This runs the policy engine. */
import { type Cib, policyInput, withQuorum } from '@systole/cib';
import { type Decision, explain, schedule } from '@systole/pe';
import { namesOf } from '../decision/names.ts';
import type { Present } from '../decision/plan.ts';
import { settled } from '../decision/stranded-services.ts';
import { movesBegun } from './verdict.ts';

export function moveObstacles(before: Cib, after: Cib, present: Present): readonly string[] {
  const moves = movesBegun(before, after).flatMap(({ resource, node, score = 0 }) =>
    resource !== undefined && node !== undefined && score > 0 ? { resource, node } : [],
  );
  if (moves.length === 0) return [];
  const decision = schedule(policyInput(settled(withQuorum(after, true), present), 'recorded'), present);
  // Many agents name a successor only once the primary has gone, so a resource that is left without a node may still arrive.
  const isPlaced = (resource: string): boolean =>
    explain(decision, resource)?.instances.some((one) => one.after.node !== undefined) === true;
  return moves.flatMap(({ resource, node }) =>
    isPlaced(resource) ? (obstacleTo(decision, resource, node) ?? []) : [],
  );
}

const isOwnBan = ({ type, score }: { readonly type: string; readonly score: number }): boolean =>
  score < 0 && type !== 'colocation';

/** Undefined unless the node is ruled out for all that the resource consists of. */
export function obstacleTo(decision: Decision, resource: string, node: string): string | undefined {
  const names = namesOf(decision);
  const places = explain(decision, resource, node, names)?.instances.flatMap(({ nodes }) => nodes) ?? [];
  // The other members of a group only follow the one that has the obstacle.
  const first = places.find(({ contributions }) => contributions.some(isOwnBan)) ?? places[0];
  if (
    first === undefined ||
    places.some(({ isChosen, obstacle, score }) => isChosen || (obstacle === undefined && score !== undefined))
  )
    return undefined;
  return `${names.of(resource)} cannot move to ${node} (${first.obstacle ?? first.sentence})`;
}
