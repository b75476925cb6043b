/** Reduces a colocation constraint to pairs of a dependent and a primary. */
import type { Colocation, ResourceSet, Role, Score } from '@systole/cib';
import { fail, ok } from '@systole/kernel';
import { adjacentPairs } from '../graph/lists.ts';
import type { Instance } from '../observe/cluster-state.ts';
import { type References, type Resolved, type ResolvedSet, roleFilter, setOf } from './references.ts';
import type { ColocationRelation } from './relations.ts';

type Pair = readonly [dependent: Instance, primary: Instance];

export function readColocation(constraint: Colocation, references: References): Resolved<ColocationRelation> {
  const sets = setsOf(constraint, references);
  if (!sets.ok) return sets;
  const { id, score = 0, nodeAttribute = '#uname', influence } = constraint;
  const relations: ColocationRelation[] = [];
  const add = (pairs: readonly Pair[], from: ResolvedSet, to: ResolvedSet, score: Score): void => {
    if (score === 0 || pairs.length === 0) return;
    const dependentRole = roleFilter(from.role);
    const primaryRole = roleFilter(to.role);
    for (const [dependent, primary] of pairs) {
      const hasInfluence = influence ?? dependent.isCritical;
      relations.push({ id, dependent, dependentRole, primary, primaryRole, score, nodeAttribute, hasInfluence });
    }
  };
  for (const set of sets.value) add(pairsWithin(set, set.score ?? score), set, set, set.score ?? score);
  for (const [from, to] of adjacentPairs(sets.value)) add(pairsBetween(from, to), from, to, score);
  return ok(relations);
}

function setsOf(constraint: Colocation, references: References): Resolved<ResolvedSet> {
  const { sets, dependent = '', primary = '' } = constraint;
  if (sets !== undefined) return references.resolve(sets);
  if (references.isCollection(dependent) && references.isCollection(primary))
    return fail('two templates or tags cannot be colocated with each other');
  return references.resolve([inRole(dependent, constraint.dependentRole), inRole(primary, constraint.primaryRole)]);
}

const inRole = (id: string, role: Role | undefined): ResourceSet =>
  role === undefined ? setOf(id) : { role, ...setOf(id) };

/** Being together is transitive, so a chain is enough. Being apart is not, so it takes every pair. */
function pairsWithin({ members, sequential, ordering }: ResolvedSet, score: Score): readonly Pair[] {
  if (sequential === false) return [];
  if (score < 0) return members.flatMap((member, index) => product([member], members.slice(0, index)));
  const chain = adjacentPairs(members);
  return ordering === 'listed' ? chain : chain.map(([earlier, later]) => [later, earlier]);
}

/** Sequential sets are chains already, so only their ends are joined. */
const pairsBetween = (from: ResolvedSet, to: ResolvedSet): readonly Pair[] =>
  product(
    from.sequential === false ? from.members : from.members.slice(0, 1),
    to.sequential === false ? to.members : to.members.slice(-1),
  );

const product = (dependents: readonly Instance[], primaries: readonly Instance[]): readonly Pair[] =>
  dependents.flatMap((dependent) => primaries.map((primary): Pair => [dependent, primary]));
