/**
 * Self-healing for the whole cluster. There is one rule: a resource returns to a node on which it kept failing only if
 * something would not run otherwise. That retries a service that is down, and prevents the failback of one that is up.
 * The same rule keeps a copy whose health check fails running on the last node.
 *
 * Whether a node is needed, and what its use would disturb, depends on every kind of constraint. This stage therefore
 * interprets none of them. It plans with and without the exclusion, and compares the results.
 */
import { type FailureBackoff, type Instance, type Recheck, topOf } from '../observe/cluster-state.ts';
import { stableSeconds } from '../observe/failure-backoff.ts';
import type { Conditions } from '../placement/place.ts';
import { type Plan, planTransition } from '../plan/plan.ts';
import { type Problem, search, type Solution } from '../repair/search.ts';
import { Deadlines, postponementSeconds } from './deadlines.ts';
import { forgottenFailures } from './forget.ts';
import { Healer, type Ledger } from './healer.ts';
import { backoffsIn, requestsIn } from './options.ts';
import { withMovedReplica } from './replica-moves.ts';
import { withStartLimits } from './start-limits.ts';

/** The pause before an unfinished search continues. Such runs are the longest, and a failover may have to wait for one. */
const continuationSeconds = 5;

interface Healed {
  readonly plan: Plan;
  readonly unfinished: Solution['unfinished'];
  readonly recheck: Recheck | undefined;
}

const obeying = (backoffs: ReadonlySet<FailureBackoff>): Conditions => ({
  backoffs,
  isHealing: backoffs.size > 0,
  assumedFailure: undefined,
});

/** If nothing has failed or is missing, this is a single placement and its plan. */
export function planWithHealing(problem: Problem, retriesRecent: boolean): Healed {
  const { state, constraints } = problem;
  const roots = [
    ...new Set(state.primitives.filter(({ backoffs }) => backoffs.size > 0).map((one) => topOf(one, true))),
  ];
  const isRequested = requestsIn(constraints);
  const initial = roots.flatMap((root) =>
    backoffsIn(root).filter((one) => one.isExhausted && !(one.isForgotten && isRequested(root, one.node))),
  );
  const conditions = obeying(new Set(initial));
  const deadlines = new Deadlines(state.now);
  const ledger: Ledger = { obeyed: new Set(initial), obstacles: new Set(), deadlines };
  const healers = new Map<Instance, Healer>();
  const { decisions, unfinished } = search(problem, conditions, {
    roots,
    refine: (set, repaired) => {
      const own = set.state.roots.filter((root) => backoffsIn(root).length > 0).sort((a, b) => a.index - b.index);
      if (own.length === 0) return repaired;
      const healer = new Healer(set, repaired, own, ledger);
      for (const root of own) healers.set(root, healer);
      return healer.heal(retriesRecent);
    },
    finalConditions: () => ({ ...conditions, backoffs: ledger.obeyed }),
  });
  if (unfinished.length > 0) deadlines.recheckIn(continuationSeconds, 'the recovery search is unfinished');
  if (roots.length === 0) return { plan: planTransition(decisions), unfinished, recheck: deadlines.recheck };
  const moved = withMovedReplica(decisions, ledger, (changed) => search(problem, changed).decisions);
  let plan = planTransition(moved ?? decisions);

  // The DC does not plan again after a transition that went as planned.
  if (plan.steps.length > 0) {
    if (ledger.obeyed.values().some(({ isUnhealthy }) => isUnhealthy))
      deadlines.recheckIn(postponementSeconds, 'an unhealthy copy may be due for another attempt');
    // A start begins a stable period.
    deadlines.recheckIn(stableSeconds, 'failures may be due to be forgotten');
  }
  const planObeying = (backoffs: ReadonlySet<FailureBackoff>) => search(problem, obeying(backoffs)).decisions;
  const forgotten =
    moved === undefined ? forgottenFailures({ ...ledger, plan: decisions, isRequested, planObeying }, roots) : [];
  if (forgotten.length > 0) plan = planTransition({ ...decisions, forgotten });
  return {
    plan: withStartLimits(plan, (one, node) => healers.get(topOf(one, true))?.mayGiveUp(one, node) === true),
    unfinished,
    recheck: deadlines.recheck,
  };
}
