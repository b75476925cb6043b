/**
 * Reads ordering constraints. A symmetrical ordering produces two relations; the second has the actions inverted and
 * the direction reversed (start A then B; stop B then A).
 *
 * If only some predecessors are required (`require-all=false`, `clone-min`), a gate is inserted. The gate counts its
 * runnable predecessors, and the successors wait for the gate.
 *
 * Semantics: Pacemaker Explained, "Specifying the Order in which Resources Should Start/Stop" and "Resource Sets".
 */
import type { Order, OrderKind, ResourceSet } from '@systole/cib';
import type { Instance } from '../cluster-state/nodes-and-instances.ts';
import type { OrderAction, OrderEffect, OrderEnd, OrderGate, OrderRelation } from './constraint.ts';
import { ignored, unknown, type References } from './references.ts';

type Symmetry = 'asymmetric' | 'symmetric' | 'inverse';

interface Members {
  readonly set: ResourceSet;
  readonly resources: readonly Instance[];
}

export interface OrdersRead {
  readonly orders: readonly OrderRelation[];
  readonly gates: readonly OrderGate[];
}

const nothing: OrdersRead = { orders: [], gates: [] };

export function parseCommand(constraint: Order, references: References): OrdersRead {
  const sets = setsIn(constraint, references);
  if (sets === undefined) return nothing;
  if (sets.length === 0) return simpleOrder(constraint, references);
  const kind = kindOf(constraint) ?? 'Mandatory';
  const symmetry = symmetryOf(constraint, kind);
  const parts: OrdersRead[] = [];
  for (const [index, set] of sets.entries()) {
    parts.push({ orders: withinSet(set, kind, constraint.symmetrical), gates: [] });
    const previous = sets[index - 1];
    if (previous === undefined) continue;
    parts.push(betweenSets(constraint.id, previous, set, kind, symmetry));
    if (symmetry === 'symmetric') parts.push(betweenSets(constraint.id, set, previous, kind, 'inverse'));
  }
  return { orders: parts.flatMap((part) => part.orders), gates: parts.flatMap((part) => part.gates) };
}

const inverses: Readonly<Record<OrderAction, OrderAction>> = {
  start: 'stop',
  stop: 'start',
  promote: 'demote',
  demote: 'promote',
};

/** The configured kind. A score of 0 is the legacy form of Optional. */
function kindOf(from: {
  readonly orderKind?: OrderKind;
  readonly kind?: unknown;
  readonly score?: number;
}): OrderKind | undefined {
  if (from.orderKind !== undefined) return from.orderKind;
  if (from.score === undefined) return undefined;
  return from.score === 0 ? 'Optional' : 'Mandatory';
}

function symmetryOf(from: { readonly symmetrical?: boolean }, kind: OrderKind): Symmetry {
  if (kind === 'Serialize' || from.symmetrical === false) return 'asymmetric';
  return 'symmetric';
}

const action = (resource: Instance, name: OrderAction): OrderEnd => ({ type: 'action', resource, action: name });

/** The effects of a relation, given its kind, first action and symmetry. */
function effectsOf(kind: OrderKind, first: OrderAction, symmetry: Symmetry): readonly OrderEffect[] {
  switch (kind) {
    case 'Optional':
      return ['ordered'];
    case 'Serialize':
      return ['serialized'];
    case 'Mandatory':
      if (symmetry === 'asymmetric') return ['ordered', 'asymmetric'];
      if (symmetry === 'inverse') return ['ordered', 'thenImpliesFirst'];
      return first === 'start' || first === 'promote'
        ? ['ordered', 'firstImpliesThen', 'unrunnableFirstBlocks']
        : ['ordered', 'firstImpliesThen'];
  }
}

function simpleOrder(constraint: Order, references: References): OrdersRead {
  const first = oneEnd(constraint, constraint.first, references);
  const then = oneEnd(constraint, constraint.then, references);
  if (first === undefined || then === undefined) return nothing;
  const { id } = constraint;
  const kind = kindOf(constraint) ?? 'Mandatory';
  const symmetry = symmetryOf(constraint, kind);
  const firstAction = constraint.firstAction ?? 'start';
  const thenAction = constraint.thenAction ?? firstAction;
  const effects = effectsOf(kind, firstAction, symmetry);
  const inverse: readonly OrderRelation[] =
    symmetry === 'symmetric'
      ? [
          {
            id,
            first: action(then, inverses[thenAction]),
            then: action(first, inverses[firstAction]),
            effects: effectsOf(kind, inverses[firstAction], 'inverse'),
          },
        ]
      : [];
  const required = requiredInstances(first, constraint);
  if (required > 0) {
    const gate: OrderGate = { name: `clone-one-or-more:${id}`, required };
    return {
      orders: [
        ...first.children.map((child) => intoGate(id, child, firstAction, gate)),
        { id, first: { type: 'gate', gate }, then: action(then, thenAction), effects: blocking(effects) },
        ...inverse,
      ],
      gates: [gate],
    };
  }
  return {
    orders: [{ id, first: action(first, firstAction), then: action(then, thenAction), effects }, ...inverse],
    gates: [],
  };
}

const intoGate = (id: string, resource: Instance, name: OrderAction, gate: OrderGate): OrderRelation => ({
  id,
  first: action(resource, name),
  then: { type: 'gate', gate },
  effects: ['minRunnable', 'firstImpliesThenGraphed'],
});

const blocking = (effects: readonly OrderEffect[]): readonly OrderEffect[] =>
  effects.includes('unrunnableFirstBlocks') ? effects : [...effects, 'unrunnableFirstBlocks'];

/** How many instances of a clone must be runnable before its successor may start; 0 means all. */
function requiredInstances(first: Instance, constraint: Order): number {
  if (first.kind !== 'clone') return 0;
  if (first.meta.has('clone-min')) return first.min;
  return constraint.requireAll === false ? 1 : 0;
}

function oneEnd(constraint: Order, id: string | undefined, references: References): Instance | undefined {
  if (id === undefined) {
    references.messages.push(ignored(constraint.id, 'it must specify both "first" and "then"'));
    return undefined;
  }
  const found = references.resource(id);
  if (found === undefined) references.messages.push(unknown(constraint.id, id));
  return found;
}

/**
 * The constraint's resolved sets; empty for an ordering of two resources, undefined if it is invalid. A template or tag
 * on either side turns both sides into sets.
 */
function setsIn(constraint: Order, references: References): readonly Members[] | undefined {
  const sets = constraint.sets ?? [];
  const members = (given: ResourceSet): Members | undefined => {
    const set = references.set(given);
    const resources = set === undefined ? undefined : references.members(set, constraint.id);
    return set === undefined || resources === undefined ? undefined : { set, resources };
  };
  if (sets.length > 0) {
    const found = sets.map(members);
    return found.every((each) => each !== undefined) ? found : undefined;
  }
  const { first, then } = constraint;
  if (first === undefined || then === undefined) return [];
  const ends = [references.lookUp(first), references.lookUp(then)];
  if (ends.some((end) => end.type === 'unknown') || ends.every((end) => end.type === 'resource')) return [];
  const asSet = (id: string, name: OrderAction | undefined): ResourceSet => ({
    id,
    members: [id],
    ...(references.lookUp(id).type === 'several' ? { sequential: false } : {}),
    ...(name === undefined ? {} : { action: name }),
  });
  const found = [members(asSet(first, constraint.firstAction)), members(asSet(then, constraint.thenAction))];
  return found.every((each) => each !== undefined) ? found : undefined;
}

function withinSet(
  { set, resources }: Members,
  parentKind: OrderKind,
  symmetrical?: boolean,
): readonly OrderRelation[] {
  if (resources.length < 2) return [];
  const id = set.id ?? '';
  const kind = set.kind ?? parentKind;
  const symmetry = symmetryOf(symmetrical === undefined ? {} : { symmetrical }, kind);
  const name = set.action ?? 'start';
  const effects = effectsOf(kind, name, symmetry);
  const orders: OrderRelation[] = [];
  for (const [index, resource] of resources.entries()) {
    const next = resources[index + 1];
    if (kind === 'Serialize') {
      for (const enqueue of resources.slice(index + 1)) {
        orders.push({ id, first: action(resource, name), then: action(enqueue, name), effects });
      }
    } else if (set.sequential !== false && next !== undefined) {
      orders.push({ id, first: action(resource, name), then: action(next, name), effects });
    }
  }
  if (symmetry === 'asymmetric' || set.sequential === false) return orders;
  const inverted = inverses[name];
  for (const [index, resource] of resources.entries()) {
    const next = resources[index + 1];
    if (next === undefined) break;
    const inverse = effectsOf(kind, inverted, 'inverse');
    orders.push({ id, first: action(next, inverted), then: action(resource, inverted), effects: inverse });
  }
  return orders;
}

function betweenSets(id: string, from: Members, to: Members, kind: OrderKind, symmetry: Symmetry): OrdersRead {
  const isInverse = symmetry === 'inverse';
  const named = (set: ResourceSet): OrderAction => set.action ?? 'start';
  const firstAction = isInverse ? inverses[named(from.set)] : named(from.set);
  const thenAction = isInverse ? inverses[named(to.set)] : named(to.set);
  const effects = effectsOf(kind, firstAction, symmetry);
  const isUp = firstAction === 'start' || firstAction === 'promote';
  if (from.set.requireAll === false && isUp) {
    const gate: OrderGate = { name: `one-or-more:${from.set.id ?? ''}`, required: 1 };
    return {
      orders: [
        ...from.resources.map((resource) => intoGate(id, resource, firstAction, gate)),
        ...to.resources.map((resource): OrderRelation => ({
          id,
          first: { type: 'gate', gate },
          then: action(resource, thenAction),
          effects: blocking(effects),
        })),
      ],
      gates: [gate],
    };
  }
  // An explicitly sequential set is represented by its nearest member. For any other set, every member is ordered.
  const firsts = nearest(from, isInverse ? 'first' : 'last');
  const thens = nearest(to, isInverse ? 'last' : 'first');
  return {
    orders: firsts.flatMap((first) =>
      thens.map((then): OrderRelation => ({
        id,
        first: action(first, firstAction),
        then: action(then, thenAction),
        effects,
      })),
    ),
    gates: [],
  };
}

function nearest({ set, resources }: Members, end: 'first' | 'last'): readonly Instance[] {
  if (set.sequential !== true) return resources;
  return end === 'first' ? resources.slice(0, 1) : resources.slice(-1);
}
