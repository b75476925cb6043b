/** Divides the cluster into sets of resources whose recovery cannot depend on each other. */
import { append } from '../graph/lists.ts';
import { type Instance, type Node, type PrimitiveInstance, primitivesOf } from '../observe/cluster-state.ts';
import type { Decisions } from '../plan/decide/outcomes.ts';
import { Relatives } from './relatives.ts';

export interface Connections {
  /** By constraints, by containment, and by the nodes that resources provide to others. */
  readonly relatives: Relatives;
  /** The top-level resources that compete for capacity, with their relatives. They form one set. */
  readonly competitors: ReadonlySet<Instance>;
}

/** `troubled` are the top-level resources for which trials are due. */
export function connectionsIn(plan: Decisions, troubled: readonly Instance[]): Connections {
  const { state, constraints, placement, renames } = plan;
  const relatives = new Relatives(constraints.colocations, constraints.orders);
  for (const { before, after } of renames) relatives.connect(before, after);
  for (const one of state.primitives) if (one.launcher !== undefined) relatives.connect([one.launcher], [one]);
  const residents = Map.groupBy(state.primitives, plan.targetOf);
  for (const node of state.nodes) {
    const { connection, running } = node;
    if (connection === undefined) continue;
    // Placement offers a node whose connection has a place, even if planning then finds that it cannot start.
    const isDeceptive = plan.targetOf(connection) && plan.outcomeOf(connection).start?.obstacle;
    const candidates = isDeceptive ? troubled.filter((root) => placement.isAllowed(root, node)) : [];
    relatives.connect([connection], [...running, ...(residents.get(node) ?? []), ...candidates]);
  }
  const short = shortAttributes(plan, new Set(troubled.map((root) => relatives.of(root))));
  const users = state.primitives.filter((one) => short.some((name) => needs(one, name) > 0));
  const sets = new Set(users.map((one) => relatives.of(one)));
  return { relatives, competitors: new Set([...sets].flatMap((set) => [...set])) };
}

const needs = ({ utilization }: PrimitiveInstance, name: string): number => utilization.get(name) ?? 0;

/** The utilization attributes of which some node has too little to receive everything that a trial could send there. */
function shortAttributes(plan: Decisions, sets: ReadonlySet<ReadonlySet<Instance>>): readonly string[] {
  if (plan.state.options.placementStrategy === 'default') return [];
  const users = new Map<string, PrimitiveInstance[]>();
  for (const one of [...sets].flatMap((set) => [...set].flatMap(primitivesOf)))
    for (const name of one.utilization.keys()) append(users, name, one);
  const demandOn = (node: Node, name: string, all: readonly PrimitiveInstance[]): number =>
    all.reduce((sum, one) => sum + (plan.targetOf(one) === node ? 0 : needs(one, name)), 0);
  return [...users].flatMap(([name, all]) =>
    plan.placement.nodes.some(
      ({ node, isAvailable, free }) => isAvailable && demandOn(node, name, all) > (free.get(name) ?? Infinity),
    )
      ? name
      : [],
  );
}
