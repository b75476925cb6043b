/** Plans some of the cluster's resources, while the others keep what they have. The cost does not depend on those others. */
import type { Constraints, OrderRelation } from '../constraints/relations.ts';
import { append } from '../graph/lists.ts';
import {
  type ClusterState,
  type Instance,
  isPrimitive,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import type { Adjustments } from '../placement/adjustments.ts';
import type { Occupancy, Slot } from '../placement/board.ts';
import { type Conditions, place } from '../placement/place.ts';
import { decide, type Decisions, type Outcomes } from '../plan/decide/outcomes.ts';
import { situationOf } from '../plan/decide/situation.ts';
import { dependentSideOf } from './relatives.ts';

export interface Subset {
  /** Lists only the subset's resources. They keep their indexes. */
  readonly state: ClusterState;
  readonly constraints: Constraints;
  readonly attempt: (conditions: Conditions, adjustments: Adjustments) => Outcomes;
  /** The subset's part of a larger plan. */
  readonly partOf: (plan: Outcomes) => Outcomes;
}

/** By `node.index`. */
type Loads = readonly Pick<Slot, 'load' | 'connections'>[];

/** The placement of a primitive, clone or bundle in the whole cluster, with the loads before and after it. */
interface Turn {
  readonly unit: Instance;
  readonly position: number;
  readonly before: Loads;
  readonly after: Loads;
}

/** A relation, listed under the top-level resource of one of its dependents. */
interface Entry<Relation> {
  readonly relation: Relation;
  readonly position: number;
  readonly dependent: Instance;
}

function byDependent<Relation>(
  relations: readonly Relation[],
  dependentsOf: (relation: Relation) => readonly Instance[],
): ReadonlyMap<Instance, readonly Entry<Relation>[]> {
  const index = new Map<Instance, Entry<Relation>[]>();
  let position = 0;
  for (const relation of relations)
    for (const dependent of dependentsOf(relation))
      append(index, topOf(dependent, true), { relation, position: position++, dependent });
  return index;
}

const entriesOf = <Relation>(
  index: ReadonlyMap<Instance, readonly Entry<Relation>[]>,
  roots: readonly Instance[],
): readonly Entry<Relation>[] => roots.flatMap((root) => index.get(root) ?? []).sort((a, b) => a.position - b.position);

const withDescendants = (instance: Instance): readonly Instance[] => [
  instance,
  ...instance.children.flatMap(withDescendants),
];

export class Subsets {
  readonly #whole: Decisions;
  readonly #colocations;
  readonly #orders;
  readonly #ranks: ReadonlyMap<Instance, number>;
  /** By top-level resource. The loads break ties, so a trial must see the same ones. */
  readonly #turns = new Map<Instance, Turn[]>();
  /** The connections of all remote and guest nodes, and their machines. */
  readonly #providers: readonly PrimitiveInstance[];
  /** The capacity that is left on each node, and the places that have changed since the whole was planned. */
  readonly #free: readonly Map<string, number>[];
  readonly #changed = new Map<PrimitiveInstance, Node | undefined>();

  constructor(whole: Decisions) {
    const { state, constraints, placement } = whole;
    this.#whole = whole;
    this.#colocations = byDependent(constraints.colocations, ({ dependent }) => [dependent]);
    this.#orders = byDependent(constraints.orders, (order) => order[dependentSideOf(order)]);
    this.#ranks = new Map(state.roots.map((root, rank) => [root, rank]));
    this.#providers = state.nodes.flatMap(({ connection }) => [connection ?? [], connection?.launcher ?? []].flat());
    this.#free = placement.nodes.map(({ free }) => new Map(free));
    let loads: Loads = state.nodes.map(() => ({ load: 0, connections: 0 }));
    for (const [position, unit] of placement.sequence.entries()) {
      const before = loads;
      for (const one of primitivesOf(unit)) loads = withLoadOf(one, this.#nodeOf(one), loads);
      append(this.#turns, topOf(unit, true), { unit, position, before, after: loads });
    }
  }

  /** `members` are top-level resources, and must include everything on which they depend. */
  of(members: Iterable<Instance>): Subset {
    const whole = this.#whole;
    const included = new Set(members);
    const roots = [...included].sort((a, b) => (this.#ranks.get(a) ?? 0) - (this.#ranks.get(b) ?? 0));
    const instances = roots.flatMap(withDescendants).sort((a, b) => a.index - b.index);
    const state = { ...whole.state, roots, instances, primitives: instances.filter(isPrimitive) };
    const constraints = {
      ...whole.constraints,
      colocations: entriesOf(this.#colocations, roots).map(({ relation }) => relation),
      orders: reducedOrders(entriesOf(this.#orders, roots)),
    };
    const includes = (one: Instance | undefined): boolean => one !== undefined && included.has(topOf(one, true));
    const surroundings = {
      accessOf: (node: Node) => (includes(node.connection) ? undefined : whole.accessOf(node)),
      unfencing: whole.unfencing,
    };
    const { mayBeMasked } = whole;
    return {
      state,
      constraints,
      attempt: (conditions, adjustments) => {
        const placement = place(state, constraints, conditions, adjustments, this.#occupancy(state, includes));
        return decide(situationOf({ state, constraints, placement, forgotten: [], mayBeMasked }), surroundings);
      },
      partOf: ({ placement, targetOf, roleOf, manages, accessOf, outcomeOf }) => ({
        state,
        constraints,
        placement,
        forgotten: [],
        mayBeMasked,
        targetOf,
        roleOf,
        manages,
        accessOf,
        outcomeOf,
      }),
    };
  }

  /** Takes note of an adopted plan, so that later trials do not count on the capacity that it uses. */
  reserve({ state, placement }: Outcomes): void {
    for (const one of state.primitives) {
      if (one.utilization.size === 0) continue;
      const [from, to] = [this.#nodeOf(one), placement.places[one.index]?.node];
      addCapacity(from && this.#free[from.index], one, 1);
      addCapacity(to && this.#free[to.index], one, -1);
      this.#changed.set(one, to);
    }
  }

  #nodeOf(instance: PrimitiveInstance): Node | undefined {
    return this.#changed.has(instance)
      ? this.#changed.get(instance)
      : this.#whole.placement.places[instance.index]?.node;
  }

  #occupancy({ roots, primitives }: ClusterState, includes: (one: Instance) => boolean): Occupancy {
    const { places, nodes, ticketFencing, frozen } = this.#whole.placement;
    const turns = roots.flatMap((root) => this.#turns.get(root) ?? []).sort((a, b) => a.position - b.position);
    const users = Map.groupBy(
      primitives.filter(({ utilization }) => utilization.size > 0),
      (one) => this.#nodeOf(one),
    );
    return {
      loss: { ticketFencing, frozen },
      places: this.#providers.flatMap((one) => (includes(one) ? [] : (places[one.index] ?? []))),
      addLoadBefore: loadBetween(turns),
      fill: (slot) => {
        const { index, connection } = slot.node;
        if (connection !== undefined && !includes(connection)) slot.isAvailable = nodes[index]?.isAvailable === true;
        if (slot.free.size === 0) return;
        for (const [name, amount] of this.#free[index] ?? []) slot.free.set(name, amount);
        for (const one of users.get(slot.node) ?? []) addCapacity(slot.free, one, 1);
      },
    };
  }
}

/** `turns` are those of a subset, in sequence. Whatever changed the loads between two of them is not part of it. */
function loadBetween(turns: readonly Turn[]): Occupancy['addLoadBefore'] {
  const indexes = new Map(turns.map(({ unit }, index) => [unit, index]));
  let next = 0;
  return (unit, slots) => {
    for (const last = indexes.get(unit) ?? -1; next <= last; next++) {
      const [from, to] = [turns[next - 1]?.after, turns[next]?.before];
      if (from === to) continue;
      for (const [index, slot] of slots.entries()) {
        slot.load += (to?.[index]?.load ?? 0) - (from?.[index]?.load ?? 0);
        slot.connections += (to?.[index]?.connections ?? 0) - (from?.[index]?.connections ?? 0);
      }
    }
  };
}

function withLoadOf({ connectedNode }: PrimitiveInstance, node: Node | undefined, loads: Loads): Loads {
  const before = node && loads[node.index];
  if (node === undefined || before === undefined) return loads;
  const connections = before.connections + Number(connectedNode?.kind === 'remote');
  return loads.with(node.index, { load: before.load + 1, connections });
}

function addCapacity(free: Map<string, number> | undefined, { utilization }: PrimitiveInstance, sign: 1 | -1): void {
  for (const [name, amount] of utilization) {
    const left = free?.get(name);
    if (left !== undefined) free?.set(name, left + sign * amount);
  }
}

/** An order between resource sets loses the dependents that are not part of the subset. */
const reducedOrders = (entries: readonly Entry<OrderRelation>[]): readonly OrderRelation[] =>
  [...Map.groupBy(entries, ({ relation }) => relation)].map(([order, own]) => {
    const side = dependentSideOf(order);
    return own.length === order[side].length ? order : { ...order, [side]: own.map(({ dependent }) => dependent) };
  });
