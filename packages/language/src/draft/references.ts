/** Renames and removes the resources that constraints refer to. */
import { type Colocation, type Constraint, namedResources, type Order, type ResourceSet } from '@systole/cib';

/** Replaces `from` with `to`. If that creates a duplicate in a resource set, only one is kept. */
export function renameIn<C extends Constraint>(constraint: C, from: string, to: string): C {
  const fields: Record<string, unknown> = {};
  for (const key of ['resource', 'dependent', 'primary', 'first', 'then'] as const) {
    const name = (constraint as Partial<Record<typeof key, string>>)[key];
    if (name === from) fields[key] = to;
  }
  if (constraint.sets?.some((set) => set.members.includes(from)) === true)
    fields['sets'] = replaceInSets(constraint, from, [to]).sets;
  return Object.keys(fields).length === 0 ? constraint : { ...constraint, ...fields };
}

/** Replaces `name` with `others` in every resource set, removing duplicates. */
export function replaceInSets<C extends Constraint>(constraint: C, name: string, others: readonly string[]): C {
  const seen = new Set<string>();
  const sets = (constraint.sets ?? []).map((set) => ({
    ...set,
    members: set.members
      .flatMap((member) => (member === name ? others : [member]))
      .filter((member) => !seen.has(member) && seen.add(member)),
  }));
  return { ...constraint, sets: sets.filter((set) => set.members.length > 0) };
}

/** Removes a resource from a constraint's sets. Returns undefined for a constraint without sets, which needs it. */
export function removeFrom(constraint: Constraint, name: string): Constraint | undefined {
  const sets = constraint.sets
    ?.map((set) => ({ ...set, members: set.members.filter((member) => member !== name) }))
    .filter(({ members }) => members.length > 0);
  return sets && { ...constraint, sets };
}

/** Returns the simplest form of an edited constraint, or undefined if it has too few resources to have any effect. */
export function reduced(constraint: Constraint): Constraint | undefined {
  const count = new Set(namedResources(constraint)).size;
  if (constraint.kind === 'location' || constraint.kind === 'ticket') return count === 0 ? undefined : constraint;
  return count < 2 ? undefined : (asPair(constraint) ?? constraint);
}

/** Returns the form without sets, if the sets express one dependency between two resources. */
function asPair({ sets = [], ...rest }: Order | Colocation): Constraint | undefined {
  const [a, b, third] = sets.flatMap((set) => set.members.map((member) => ({ member, set })));
  if (a === undefined || b === undefined || third !== undefined) return undefined;
  const isOneSet = a.set === b.set;
  if (isOneSet && (a.set.sequential === false || a.set.requireAll === false)) return undefined;
  if (rest.kind === 'order') return simpleOrder(rest, a, b);
  // Within a set, a member is placed with the previous one. A whole set is placed with the next one.
  return isOneSet ? simpleColocation(rest, b, a) : simpleColocation(rest, a, b);
}

interface Member {
  readonly member: string;
  readonly set: ResourceSet;
}

const simpleOrder = (rest: Order, a: Member, b: Member): Order => ({
  ...rest,
  first: a.member,
  ...(a.set.action === undefined ? {} : { firstAction: a.set.action }),
  then: b.member,
  ...(b.set.action === undefined ? {} : { thenAction: b.set.action }),
});

const simpleColocation = (rest: Colocation, dependent: Member, primary: Member): Colocation => ({
  ...rest,
  dependent: dependent.member,
  ...(dependent.set.role === undefined ? {} : { dependentRole: dependent.set.role }),
  primary: primary.member,
  ...(primary.set.role === undefined ? {} : { primaryRole: primary.set.role }),
});
