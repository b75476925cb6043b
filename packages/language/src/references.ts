/** Renames and removes the resources that constraints refer to. */
import { type Colocation, type Constraint, namedResources, type Order, type ResourceSet } from '@systole/cib';

/** Replaces `from` with `to`. If that creates a duplicate in a resource set, only one is kept. */
export function renameIn<C extends Constraint>(constraint: C, from: string, to: string): C {
  const swap = (name: string | undefined): string | undefined => (name === from ? to : name);
  const fields: Record<string, unknown> = {};
  for (const key of ['resource', 'dependent', 'primary', 'first', 'then'] as const) {
    const name = (constraint as Partial<Record<typeof key, string>>)[key];
    if (name === from) fields[key] = swap(name);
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

/**
 * Removes a resource from a constraint. Returns undefined if nothing meaningful is left. Sets with only two members
 * left become a simple constraint.
 */
export function removeFrom(constraint: Constraint, name: string): Constraint | undefined {
  if (constraint.sets === undefined) return namedResources(constraint).includes(name) ? undefined : constraint;
  const sets = constraint.sets
    .map((set) => ({ ...set, members: set.members.filter((member) => member !== name) }))
    .filter((set) => set.members.length > 0);
  return sensible(simplify({ ...constraint, sets }));
}

/**
 * Returns undefined for a constraint that has become meaningless: it has no resources, or relates a resource only to
 * itself.
 */
export function sensible(constraint: Constraint): Constraint | undefined {
  const names = namedResources(constraint);
  if (constraint.kind === 'location')
    return names.length > 0 || constraint.pattern !== undefined ? constraint : undefined;
  if (constraint.kind === 'ticket') return names.length > 0 ? constraint : undefined;
  return new Set(names).size > 1 ? constraint : undefined;
}

/** Converts resource sets with only two members left into a simple constraint. */
export function simplify(constraint: Constraint): Constraint {
  const { sets } = constraint;
  if (sets === undefined || (constraint.kind !== 'colocation' && constraint.kind !== 'order')) return constraint;
  const members = sets.flatMap((set) => set.members.map((member) => ({ member, set })));
  const [a, b] = members;
  const isLoose = sets.some((set) => set.members.length > 1 && (set.sequential === false || set.requireAll === false));
  if (members.length !== 2 || a === undefined || b === undefined || isLoose) return constraint;
  const { sets: _, ...rest } = constraint;
  if (rest.kind === 'order') return simpleOrder(rest, a, b);
  // Within one set, the later member depends on the earlier one. Between two sets, the earlier depends on the later.
  return sets.length === 1 ? simpleColocation(rest, b, a) : simpleColocation(rest, a, b);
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
