/** The nodes to which a top-level resource could return, and those that the operator has asked for. */
import { INFINITY, temporaryConstraint } from '@systole/cib';
import type { Constraints } from '../constraints/relations.ts';
import { append } from '../graph/lists.ts';
import { type FailureBackoff, type Instance, type Node, primitivesOf } from '../observe/cluster-state.ts';
import { Relatives } from '../repair/relatives.ts';

/** The backoffs of one top-level resource on one node. They are waived together, because a group moves as a whole. */
export interface Option {
  readonly node: Node;
  readonly backoffs: readonly FailureBackoff[];
  readonly failedAt: number;
  readonly retryAt: number;
}

const backoffLists = new WeakMap<Instance, readonly FailureBackoff[]>();

export function backoffsIn(root: Instance): readonly FailureBackoff[] {
  const list = backoffLists.get(root) ?? [
    ...new Set(primitivesOf(root).flatMap(({ backoffs }) => [...backoffs.values()])),
  ];
  backoffLists.set(root, list);
  return list;
}

/** The node that failed longest ago comes first, so that all nodes get their turn. */
export function optionsOf(backoffs: readonly FailureBackoff[]): readonly Option[] {
  return [...Map.groupBy(backoffs, ({ node }) => node)]
    .map(([node, own]) => ({
      node,
      backoffs: own,
      failedAt: Math.max(...own.map(({ failedAt }) => failedAt)),
      retryAt: Math.max(...own.map(({ retryAt }) => retryAt)),
    }))
    .sort((a, b) => a.failedAt - b.failedAt || a.node.index - b.node.index);
}

/** The nodes that have not been tried since the resource last worked. Their failures say nothing about the current fault. */
export function untriedOptions(root: Instance): readonly Option[] {
  const all = backoffsIn(root);
  const workedUntil = Math.max(...all.map((one) => one.workedUntil));
  if (all.every(({ failedAt, isForgotten }) => failedAt >= workedUntil && !isForgotten)) return [];
  return optionsOf(all.filter(({ excludesNode }) => excludesNode)).filter(
    ({ backoffs, failedAt }) =>
      !backoffs.some(({ isUnhealthy }) => isUnhealthy) &&
      (failedAt < workedUntil || backoffs.every(({ isForgotten }) => isForgotten)),
  );
}

/** Whether `resource move` asks for the node, for this resource or for one that must run with it. */
export type IsRequested = (root: Instance, node: Node) => boolean;

export function requestsIn({ locations, colocations }: Constraints): IsRequested {
  const moves = locations.filter(({ constraintId }) => temporaryConstraint(constraintId) !== undefined);
  if (moves.length === 0) return () => false;
  const companions = new Relatives(colocations.filter(({ score }) => score >= INFINITY));
  const targets = new Map<ReadonlySet<Instance>, Node[]>();
  for (const { resource, scores } of moves)
    for (const { node, score } of scores) if (score > 0) append(targets, companions.of(resource), node);
  return (root, node) => targets.get(companions.of(root))?.includes(node) === true;
}
