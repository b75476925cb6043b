/** Plans the whole cluster once, searches each troubled set of connected resources separately, and combines the results. */
import { type Instance, primitivesOf, topOf } from '../observe/cluster-state.ts';
import { type Adjustments, noAdjustments, type Restriction } from '../placement/adjustments.ts';
import { type Conditions, place } from '../placement/place.ts';
import { decide, type Decisions, type Outcomes } from '../plan/decide/outcomes.ts';
import { type Situation, situationOf } from '../plan/decide/situation.ts';
import { disturbedBy } from './compare-plans.ts';
import { type Connections, connectionsIn } from './connected-sets.ts';
import { asPlanned } from './proposals.ts';
import { needingRepair, repair, type Repaired } from './repair.ts';
import { type Subset, Subsets } from './subsets.ts';
import { excess, supplyOf } from './supply.ts';

export type Problem = Pick<Situation, 'state' | 'constraints' | 'mayBeMasked'>;

export interface Solution {
  readonly decisions: Decisions;
  readonly unfinished: readonly Instance[];
}

/** A set of connected resources, and the means to plan it or its parts. */
export interface ConnectedSet extends Subset, Connections {
  readonly subsets: Subsets;
}

/** A further search in each set that contains one of `roots`, which may change the conditions. */
interface Refinement {
  readonly roots: readonly Instance[];
  readonly refine: (set: ConnectedSet, repaired: Repaired) => Repaired;
  readonly finalConditions: () => Conditions;
}

function decideAll(problem: Problem, conditions: Conditions, adjustments: Adjustments): Decisions {
  const placement = place(problem.state, problem.constraints, conditions, adjustments);
  return decide(situationOf({ ...problem, placement, forgotten: [] }));
}

const membersOf = ({ relatives, competitors }: Connections, root: Instance): ReadonlySet<Instance> =>
  competitors.has(root) ? competitors : relatives.of(root);

/** If nothing is in trouble, this is a single placement. */
export function search(problem: Problem, conditions: Conditions, refinement?: Refinement): Solution {
  const first = decideAll(problem, conditions, noAdjustments);
  const troubled = [...new Set([...needingRepair(first), ...(refinement?.roots ?? [])])];
  if (troubled.length === 0) return { decisions: first, unfinished: [] };
  const connections = connectionsIn(first, troubled);
  const subsets = new Subsets(first);
  const results = new Map<ReadonlySet<Instance>, Repaired>();
  for (const members of new Set(troubled.map((root) => membersOf(connections, root)))) {
    const set = { ...subsets.of(members), ...connections, subsets };
    const repaired = repair((adjustments) => set.attempt(conditions, adjustments), set.partOf(first));
    subsets.reserve(repaired.plan);
    const { plan, adjustments, unfinished } = refinement?.refine(set, repaired) ?? repaired;
    results.set(members, { plan: set.partOf(plan), adjustments, unfinished });
  }
  const all = [...results.values()];
  const unfinished = all.flatMap((result) => result.unfinished).sort((a, b) => a.index - b.index);
  const final = refinement?.finalConditions() ?? conditions;
  const isUnchanged = all.every(({ plan }) => plan.placement === first.placement);
  if (isUnchanged) return { decisions: first, unfinished };

  const restrictions = all.flatMap(({ adjustments }) => adjustments.restrictions);
  const uprooted = new Set(all.flatMap(({ adjustments }) => [...adjustments.uprooted]));
  const decisions = combine(
    (added) => decideAll(problem, final, { restrictions: [...restrictions, ...added], uprooted }),
    (root) => membersOf(connections, root),
    (members) => results.get(members)?.plan ?? first,
    subsets,
  );
  return { decisions, unfinished };
}

/**
 * The result of one set changes the load that the others see, and so their ties. A set that would lose by that is
 * confined to its own result. This changes the load again, so the last resort is to confine all sets.
 */
function combine(
  attempt: (added: readonly Restriction[]) => Decisions,
  setOf: (root: Instance) => ReadonlySet<Instance>,
  expectationOf: (members: ReadonlySet<Instance>) => Outcomes,
  subsets: Subsets,
): Decisions {
  const losersIn = (plan: Decisions): readonly ReadonlySet<Instance>[] => {
    const moved = plan.state.primitives.filter((one) => {
      const expected = expectationOf(setOf(topOf(one, true)));
      return plan.targetOf(one) !== expected.targetOf(one) || plan.roleOf(one) !== expected.roleOf(one);
    });
    return [...new Set(moved.map((one) => setOf(topOf(one, true))))].filter((members) => {
      const { partOf } = subsets.of(members);
      const [expected, actual] = [partOf(expectationOf(members)), partOf(plan)];
      return excess(supplyOf(expected), supplyOf(actual)).length > 0 || disturbedBy(expected, actual).length > 0;
    });
  };
  const confining = (sets: Iterable<ReadonlySet<Instance>>): Decisions =>
    attempt([...sets].flatMap((members) => asPlanned(expectationOf(members), [...members].flatMap(primitivesOf))));
  const free = attempt([]);
  const losers = losersIn(free);
  if (losers.length === 0) return free;
  const confined = confining(losers);
  return losersIn(confined).length === 0 ? confined : confining(new Set(free.state.roots.map(setOf)));
}
