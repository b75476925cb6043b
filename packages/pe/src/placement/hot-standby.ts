/** What is colocated with a hot standby clone follows an instance that is serving, and stays where it is if none is. */
import { INFINITY } from '@systole/cib';
import { type CloneInstance, type Node, primitivesOf } from '../observe/cluster-state.ts';
import { isServing, takeoverTime } from '../observe/hot-standby.ts';
import type { Context } from './context.ts';
import type { Link } from './links.ts';
import type { ScoreSheet } from './score-sheet.ts';

/** Returns undefined if there is neither a serving instance to go to, nor a node to stay on. */
export function followServing(
  { state, board }: Context,
  scores: ScoreSheet,
  { dependent }: Link,
  clone: CloneInstance,
): ScoreSheet | undefined {
  const stays = (node: Node): boolean =>
    clone.children.some((unit) => primitivesOf(unit).every((one) => board.placeOf(one)?.node === node));
  const serving = board.candidates(scores).filter((node) => stays(node) && isServing(clone, node));
  const isReplaced = (holder: Node): boolean =>
    serving.some((target) => !stays(holder) || takeoverTime(clone, holder, target) <= state.now);
  const holders = dependent.activeNodes.filter((node) => board.slot(node).isAvailable && scores.on(node) >= 0);
  const allowed = new Set([...serving, ...holders.filter((node) => !isReplaced(node))]);
  if (allowed.size === 0) return undefined;
  return scores.banning(
    (node) => ({ type: 'status', reason: `${clone.id} is not ready to serve on ${node.name}` }),
    (node) => !allowed.has(node) && scores.on(node) > -INFINITY,
  );
}
