/** Which top-level resources are connected by colocations and orders, directly or not. */
import type { Constraints } from '../constraints/relations.ts';
import { append } from '../graph/lists.ts';
import { type Instance, topOf } from '../observe/cluster-state.ts';

const neighborIndexes = new WeakMap<Constraints, ReadonlyMap<Instance, readonly Instance[]>>();

function indexNeighbors({ colocations, orders }: Constraints): ReadonlyMap<Instance, readonly Instance[]> {
  const neighbors = new Map<Instance, Instance[]>();
  const lists = [
    ...colocations.map(({ dependent, primary }) => [dependent, primary]),
    ...orders.map(({ first, then }) => [...first, ...then]),
  ];
  for (const list of lists) {
    const [hub, ...others] = list.map((one) => topOf(one, true));
    if (hub === undefined) continue;
    for (const other of others) {
      append(neighbors, hub, other);
      append(neighbors, other, hub);
    }
  }
  return neighbors;
}

/** Includes the instance's own top-level resource. */
export function relativesOf(constraints: Constraints, instance: Instance): ReadonlySet<Instance> {
  const neighbors = neighborIndexes.get(constraints) ?? indexNeighbors(constraints);
  neighborIndexes.set(constraints, neighbors);
  const found = new Set([topOf(instance, true)]);
  for (const one of found) for (const other of neighbors.get(one) ?? []) found.add(other);
  return found;
}
