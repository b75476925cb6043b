/** Reduces an order constraint to relations between lists of resources, and adds their inverses. */
import type { Action, Order, OrderKind, Score } from '@systole/cib';
import { fail, ok } from '@systole/kernel';
import { adjacentPairs } from '../graph/lists.ts';
import { type References, type Resolved, type ResolvedSet, setOf } from './references.ts';
import type { OrderRelation } from './relations.ts';

type Kind = OrderRelation['kind'];
type Step = Pick<OrderRelation, 'first' | 'firstAction' | 'then' | 'thenAction' | 'kind'>;
/** Replaces `first` in the configured direction, if only some of it is required. */
type Quorum = Pick<OrderRelation, 'first' | 'quorum'>;

const kinds: Record<OrderKind, Kind> = { Mandatory: 'mandatory', Optional: 'optional', Serialize: 'serialize' };
const opposite: Record<Action, Action> = { start: 'stop', stop: 'start', promote: 'demote', demote: 'promote' };

export function readOrder(constraint: Order, references: References): Resolved<OrderRelation> {
  const sets = setsOf(constraint, references);
  if (!sets.ok) return sets;
  const kind = kindOf(constraint.orderKind, constraint.score) ?? 'mandatory';
  const relations: OrderRelation[] = [];
  for (const set of sets.value)
    for (const step of stepsWithin(set, kind)) relations.push(...relationsOf(constraint, step));
  for (const [earlier, later] of adjacentPairs(sets.value))
    relations.push(...relationsOf(constraint, stepBetween(earlier, later, kind), quorumOf(constraint, earlier)));
  return ok(relations);
}

function setsOf(constraint: Order, references: References): Resolved<ResolvedSet> {
  const { sets, first, then, firstAction = 'start', thenAction = firstAction } = constraint;
  if (sets !== undefined) return references.resolve(sets);
  if (first === undefined || then === undefined) return fail('it must specify both "first" and "then"');
  return references.resolve([
    { action: firstAction, ...setOf(first) },
    { action: thenAction, ...setOf(then) },
  ]);
}

function kindOf(kind: OrderKind | undefined, legacyScore: Score | undefined): Kind | undefined {
  if (kind !== undefined) return kinds[kind];
  if (legacyScore === undefined) return undefined;
  return legacyScore === 0 ? 'optional' : 'mandatory';
}

function stepsWithin(set: ResolvedSet, inherited: Kind): readonly Step[] {
  const { members, action = 'start' } = set;
  const kind = kindOf(set.kind, undefined) ?? inherited;
  const common = { kind, firstAction: action, thenAction: action };
  // A chain would not keep two members apart when the one between them has nothing to do.
  if (kind === 'serialize')
    return members.slice(0, -1).map((one, index) => ({ ...common, first: [one], then: members.slice(index + 1) }));
  if (set.sequential === false) return [];
  return adjacentPairs(members).map(([first, then]) => ({ ...common, first: [first], then: [then] }));
}

const stepBetween = (earlier: ResolvedSet, later: ResolvedSet, kind: Kind): Step => ({
  kind,
  first: earlier.sequential === true ? earlier.members.slice(-1) : earlier.members,
  firstAction: earlier.action ?? 'start',
  then: later.sequential === true ? later.members.slice(0, 1) : later.members,
  thenAction: later.action ?? 'start',
});

function quorumOf(constraint: Order, { members, requireAll }: ResolvedSet): Quorum | undefined {
  if (requireAll === false) return { first: members, quorum: 1 };
  const [clone] = members;
  if (constraint.sets !== undefined || members.length > 1 || clone?.kind !== 'clone') return undefined;
  const quorum = Math.max(clone.min, constraint.requireAll === false ? 1 : 0);
  return quorum > 0 ? { first: clone.children, quorum } : undefined;
}

function relationsOf({ id, symmetrical }: Order, step: Step, quorum?: Quorum): readonly OrderRelation[] {
  const { kind, first, firstAction, then, thenAction } = step;
  const isSymmetric = kind !== 'serialize' && symmetrical !== false;
  const configured = { id, kind, isSymmetric, isInverse: false, first, firstAction, then, thenAction };
  const forward = quorum === undefined ? configured : { ...configured, ...quorum };
  if (!isSymmetric) return [forward];
  const inverse = {
    ...configured,
    isInverse: true,
    first: then,
    firstAction: opposite[thenAction],
    then: first,
    thenAction: opposite[firstAction],
  };
  return [forward, inverse];
}
