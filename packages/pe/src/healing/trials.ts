/**
 * Tries out waivers of backoffs in one set of connected resources, and keeps the set's plan up to date.
 *
 * In a large set, such as hundreds of services behind one database, a trial first covers only the resource's
 * neighborhood: its dependents, and their prerequisites, which stay as planned. The whole set is tried only if that
 * finds nothing and moving a prerequisite might help. Only those trials count against the budget.
 */
import { INFINITY } from '@systole/cib';
import {
  type FailureBackoff,
  type Instance,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import type { Conditions } from '../placement/place.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { blockedGoals } from '../repair/blocked-goals.ts';
import { Budget } from '../repair/budget.ts';
import { disturbedBy } from '../repair/compare-plans.ts';
import { mayStayOn, supportOf } from '../repair/goals.ts';
import { asPlanned } from '../repair/proposals.ts';
import { repair, type Repaired } from '../repair/repair.ts';
import type { ConnectedSet } from '../repair/search.ts';
import type { Subset } from '../repair/subsets.ts';
import { gainOf, keyOf, missingGoals, plannedNode } from '../repair/supply.ts';
import { backoffsIn, type Option } from './options.ts';

/** Limits the trials of a whole set, in primitives times nodes. */
const trialWorkMax = 20_000;
/** A set with at most this many top-level resources is always tried as a whole. */
const smallSetMax = 8;
/** A neighborhood with more top-level resources is no cheaper than its set. */
const neighborhoodMax = 64;

export interface Trial extends Option {
  /** The same resources without and with the waiver. */
  readonly before: Outcomes;
  readonly after: Repaired;
  /** The top-level resources that the trial was free to place. */
  readonly affected: Iterable<Instance>;
  readonly gain: 'service' | 'instance';
  readonly disturbed: readonly PrimitiveInstance[];
}

/** Returns a trial only if the waiver lets more run. */
export type TryOption = (option: Option) => Trial | undefined;

/** The resources that a trial covers. */
interface Range {
  readonly subset: Subset;
  readonly affected: Iterable<Instance>;
  readonly planWith: (conditions: Conditions) => Repaired;
  /** No trial of the whole set could find more. */
  readonly isConclusive: boolean;
}

export class Trials {
  budget: Budget;
  readonly #set: ConnectedSet;
  /** The backoffs that the plan obeys. All sets share it. */
  readonly #obeyed: Set<FailureBackoff>;
  #current: Repaired;
  #weakestClaim: number | undefined;
  /** For the top-level resources that have changed since the set was last planned, the latest plan that covers them. */
  readonly #recent = new Map<Instance, Outcomes>();

  constructor(set: ConnectedSet, current: Repaired, obeyed: Set<FailureBackoff>) {
    this.#set = set;
    this.#current = current;
    this.#obeyed = obeyed;
    this.budget = new Budget(set.state, trialWorkMax);
  }

  /** Each kind of decision has its own budget, so that it cannot starve the others. */
  renewBudget(): void {
    this.budget = new Budget(this.#set.state, trialWorkMax);
  }

  planOf(root: Instance): Outcomes {
    return this.#recent.get(root) ?? this.#current.plan;
  }

  /** The plan of the whole set, with all waivers so far. */
  update(): Repaired {
    if (this.#recent.size > 0) this.#use(this.#wholeSet().planWith(this.#conditions(this.#set)));
    return this.#current;
  }

  /** Lets `choose` try the options and pick one. Returns `postponed` if that would exceed the budget. */
  choose(
    root: Instance,
    options: readonly Option[],
    choose: (tryOption: TryOption) => Trial | undefined,
  ): Trial | 'postponed' | undefined {
    if (options.length === 0) return undefined;
    const near = this.#neighborhoodOf(root);
    if (near !== undefined) {
      const { tryOption, planFor } = this.#session(near);
      const chosen = choose(tryOption);
      if (chosen !== undefined || near.isConclusive || options.some(tryOption)) return chosen;
      if (!options.some((option) => isPromising(planFor(option).plan, option))) return undefined;
    }
    if (this.budget.isSpent) return 'postponed';
    this.update();
    const { tryOption, isUnfinished } = this.#session(this.#wholeSet());
    return choose(tryOption) ?? (isUnfinished() ? 'postponed' : undefined);
  }

  adopt({ backoffs, after, affected }: Trial): void {
    for (const backoff of backoffs) this.#obeyed.delete(backoff);
    if (after.plan.state === this.#set.state) return this.#use(after);
    this.#set.subsets.reserve(after.plan);
    for (const one of affected) this.#recent.set(one, after.plan);
  }

  /** Waives the backoffs without a trial. */
  waive(root: Instance, { backoffs }: Option): void {
    for (const backoff of backoffs) this.#obeyed.delete(backoff);
    this.#recent.set(root, this.planOf(root));
  }

  /** A plan for the resource under other conditions, if the budget allows one. */
  predict(root: Instance, change: (conditions: Conditions) => Conditions): Outcomes | undefined {
    const range = this.#neighborhoodOf(root) ?? (this.budget.isSpent ? undefined : this.#wholeSet());
    return range?.planWith(change(this.#conditions(range.subset))).plan;
  }

  #use(repaired: Repaired): void {
    this.#current = repaired;
    this.#weakestClaim = undefined;
    this.#recent.clear();
    this.#set.subsets.reserve(repaired.plan);
  }

  #conditions({ state }: Subset, waived: readonly FailureBackoff[] = []): Conditions {
    const backoffs = new Set<FailureBackoff>();
    for (const root of state.roots) for (const one of backoffsIn(root)) if (this.#obeyed.has(one)) backoffs.add(one);
    for (const one of waived) backoffs.delete(one);
    return { backoffs, isHealing: true, assumedFailure: undefined };
  }

  /** Plans each option at most once. */
  #session({ subset, affected, planWith }: Range) {
    let before: Outcomes | undefined;
    const results = new Map<Option, { readonly after: Repaired; readonly trial: Trial | undefined }>();
    const resultOf = (option: Option) => {
      const known = results.get(option);
      if (known !== undefined) return known;
      if (subset === this.#set) before ??= this.#current.plan;
      before ??= subset.state.roots.some((root) => this.#recent.has(root))
        ? planWith(this.#conditions(subset)).plan
        : subset.partOf(this.#current.plan);
      const after = planWith(this.#conditions(subset, option.backoffs));
      // Resources outside a neighborhood can block a stop in it, which the waiver must not be blamed for.
      if (
        subset !== this.#set &&
        before.placement === this.#current.plan.placement &&
        disturbedBy(before, after.plan).length > 0
      )
        before = planWith(this.#conditions(subset)).plan;
      const gain = gainOf(before, after.plan);
      const result = {
        after,
        trial: gain && { ...option, before, after, affected, gain, disturbed: disturbedBy(before, after.plan) },
      };
      results.set(option, result);
      return result;
    };
    return {
      tryOption: (option: Option): Trial | undefined => resultOf(option).trial,
      planFor: (option: Option): Repaired => resultOf(option).after,
      isUnfinished: (): boolean => results.values().some(({ after }) => after.unfinished.length > 0),
    };
  }

  #wholeSet(): Range {
    const planWith = (conditions: Conditions): Repaired =>
      repair((adjustments) => {
        this.budget.spend();
        return this.#set.attempt(conditions, adjustments);
      });
    return { subset: this.#set, affected: this.#set.state.roots, planWith, isConclusive: true };
  }

  /** A stopped resource takes capacity only from one that has a lower priority, or that cannot use its place. */
  #mayClaimCapacity({ activeNodes, priority }: Instance): boolean {
    const { plan } = this.#current;
    this.#weakestClaim ??= plan.state.primitives
      .filter((one) => one.utilization.size > 0 && plan.targetOf(one) !== undefined)
      .map((one) => (plannedNode(plan, one) === undefined ? -Infinity : topOf(one, true).priority))
      .reduce((a, b) => Math.min(a, b), Infinity);
    return activeNodes.length > 0 || priority > this.#weakestClaim;
  }

  #neighborhoodOf(root: Instance): Range | undefined {
    const { state, relatives, competitors, subsets } = this.#set;
    if (state.roots.length <= smallSetMax) return undefined;
    const limit = Math.min(neighborhoodMax, state.roots.length - 1);
    const free = new Set(relatives.withDependents(root, limit));
    const members = relatives.withPrerequisites([...free], limit);
    if (members.length > limit) return undefined;
    const subset = subsets.of(members);
    const fixed = members.flatMap((one) => (free.has(one) ? [] : asPlanned(this.planOf(one), primitivesOf(one))));
    const ties = subset.constraints.colocations.filter(
      ({ dependent, primary }) => free.has(topOf(dependent, true)) && !free.has(topOf(primary, true)),
    );
    // Such a tie lets resources run apart from their primary, which they may then draw to their node together.
    if (ties.some(({ score, nodeAttribute }) => Math.abs(score) < INFINITY || nodeAttribute !== '#uname'))
      return undefined;
    const isTied = ties.length > 0;
    return {
      subset,
      affected: free,
      planWith: (conditions) =>
        repair(({ restrictions, uprooted }) =>
          subset.attempt(conditions, { restrictions: [...fixed, ...restrictions], uprooted }),
        ),
      isConclusive: !isTied && !(competitors.has(root) && [...free].some((one) => this.#mayClaimCapacity(one))),
    };
  }
}

/** Some missing goal might run on the option's node if its prerequisites went there too, or if others made room. */
const isPromising = (plan: Outcomes, { node }: Option): boolean =>
  missingGoals(plan).some(
    (goal) =>
      !blockedGoals(plan).all.has(keyOf(goal)) &&
      supportOf(plan, [goal]).every(({ instance }) => mayStayOn(plan, instance.replica?.container ?? instance, node)),
  );
