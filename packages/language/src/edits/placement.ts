/** Temporary placement with location constraints: `resource move`, `ban` and `clear`. */
import {
  type Constraint,
  type DateExpression,
  INFINITY,
  optionValue,
  resourceMeta,
  type Rule,
  withPurpose,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import type { Item } from '../model/items.ts';
import { readValue } from '../model/values.ts';
import { findResource, namesWithin } from './find.ts';

/** The same IDs as crmsh and pcs use, so that each tool can clear the others' constraints. */
const preferId = (resource: string): string => `cli-prefer-${resource}`;
export const banId = (resource: string, node: string): string => `cli-ban-${resource}-on-${node}`;

export interface Placement {
  /** The expiry as Unix time in milliseconds. If absent, the constraint lasts until it is cleared. */
  readonly until?: number | undefined;
  /** The role that the constraint applies to. If it is given, the resource may also be a member of a group or clone. */
  readonly role?: 'Started' | 'Promoted';
  /** The cluster removes the constraint when the move has finished, unless the resource would move back. */
  readonly isTemporary?: boolean;
}

/**
 * Moves a resource to `node` or, if none is given, away from its current nodes (`at`). Returns the IDs of the new
 * constraints.
 */
export function moveResource(
  draft: Draft,
  id: string,
  { node, at, ...placement }: Placement & { readonly node?: string; readonly at: readonly string[] },
): readonly string[] {
  const item = subjectOf(draft, id, placement);
  for (const old of inTheWay(draft, item.id, node, at)) draft.remove([old]);
  const constraints =
    node === undefined
      ? at.map((each) => locationOf(item, each, -INFINITY, placement))
      : [locationOf(item, node, INFINITY, placement)];
  for (const constraint of constraints) draft.update({ kind: 'constraint', id: constraint.id, value: constraint });
  return constraints.map((constraint) => constraint.id);
}

/**
 * Returns the constraints that conflict with a move: an earlier move, and a ban from the target node. Other bans are
 * kept unless they leave no node to move to.
 */
function inTheWay(draft: Draft, id: string, node: string | undefined, at: readonly string[]): readonly string[] {
  const earlier = temporary(draft, id);
  const others = draft.items.filter((item) => item.kind === 'node' && !at.includes(item.id));
  const hasNoNode = node === undefined && others.every((other) => earlier.includes(banId(id, other.id)));
  return earlier.filter((old) => hasNoNode || old === preferId(id) || (node !== undefined && old === banId(id, node)));
}

export function banResource(
  draft: Draft,
  id: string,
  { node, ...placement }: Placement & { readonly node: string },
): void {
  const constraint = locationOf(subjectOf(draft, id, placement), node, -INFINITY, placement);
  draft.update({ kind: 'constraint', id: constraint.id, value: constraint });
}

/** Removes the constraints created by move and ban, optionally only those for one node. */
export function clearPlacement(draft: Draft, id: string, node?: string): void {
  findResource(draft, id);
  const leftFor = (names: readonly string[]): readonly string[] =>
    names.flatMap((name) => placementsOf(draft, name, node));
  // Other tools put constraints on members, and a member may also be held in place by its group's constraint.
  const own = leftFor(namesWithin(draft, [id]));
  const ids = own.length > 0 ? own : leftFor(containersOf(draft, id));
  if (ids.length > 0) draft.remove(ids);
}

/**
 * The ids of the constraints that moves and bans of this one resource created; with a node, only those about that node.
 */
export const placementsOf = (draft: Draft, id: string, node?: string): readonly string[] =>
  temporary(draft, id).filter(
    (each) => node === undefined || each === banId(id, node) || (each === preferId(id) && nodeOf(draft, each) === node),
  );

function containersOf(draft: Draft, id: string): readonly string[] {
  const outer = draft.containerOf(id);
  return outer === undefined ? [] : [outer.id, ...containersOf(draft, outer.id)];
}

function nodeOf(draft: Draft, id: string): string | undefined {
  const item = draft.find(id);
  return item?.kind === 'constraint' ? nodeNamedBy(item.value) : undefined;
}

/** Returns the node that a move or ban constraint refers to. */
function nodeNamedBy(constraint: Constraint): string | undefined {
  if (constraint.kind !== 'location') return undefined;
  const expression = constraint.rules[0]?.expressions.find((each) => each.type === 'attribute');
  return constraint.node ?? (expression?.type === 'attribute' ? expression.value : undefined);
}

/** Returns the IDs of the constraints that move and ban created for a resource. */
const temporary = (draft: Draft, resource: string): readonly string[] =>
  draft.items.flatMap((item) =>
    item.kind === 'constraint' && (item.id === preferId(resource) || item.id.startsWith(`cli-ban-${resource}-on-`))
      ? [item.id]
      : [],
  );

/** Returns the resource to move. A member of a group or clone cannot be moved on its own. */
function subjectOf(draft: Draft, id: string, { role }: Placement): Item {
  const item = findResource(draft, id);
  const container = draft.containerOf(id);
  if (role === undefined && container !== undefined && container.kind !== 'bundle') {
    throw new SystoleError(
      'refused',
      `${id} is a member of ${container.id} and cannot be moved on its own; specify ${container.id}`,
    );
  }
  return item;
}

/** For a promotable clone or bundle, a move applies to the promoted instance. */
const roleOf = (item: Item): { readonly role?: 'Promoted' } =>
  (item.kind === 'bundle' && Number(item.value.container['promoted-max'] ?? item.value.container['masters']) > 0) ||
  (item.kind === 'clone' && optionValue(resourceMeta.promotable, readValue(item, 'meta', 'promotable')))
    ? { role: 'Promoted' }
    : {};

/**
 * A preference or a ban. One that expires has a rule, whose ids are those that Pacemaker's `crm_resource --clear` looks
 * for.
 */
function locationOf(
  item: Item,
  node: string,
  score: number,
  { until, role, isTemporary = false }: Placement,
  id = score > 0 ? preferId(item.id) : banId(item.id, node),
): Constraint {
  const resource = item.id;
  const location = withPurpose(
    { kind: 'location', id, resource, ...(role === undefined ? roleOf(item) : { role }), rules: [] },
    isTemporary ? 'move' : undefined,
  );
  if (until === undefined) return { ...location, node, score };
  const [ruleId, expressionId, lifetimeId] =
    score > 0
      ? ([preferId(`rule-${resource}`), preferId(`expr-${resource}`), preferId(`lifetime-end-${resource}`)] as const)
      : ([`${id}-rule`, `${id}-expr`, `${id}-lifetime`] as const);
  const rule: Rule = {
    id: ruleId,
    score,
    booleanOp: 'and',
    expressions: [
      { type: 'attribute', id: expressionId, attribute: '#uname', operation: 'eq', value: node, valueType: 'string' },
      beforeTime(lifetimeId, until),
    ],
  };
  return { ...location, rules: [rule] };
}

/** True before `until`, a Unix time in milliseconds. */
export const beforeTime = (id: string, until: number): DateExpression => ({
  type: 'date',
  id,
  operation: 'lt',
  end: new Date(until).toISOString().replace(/\.\d+Z$/, 'Z'),
});
