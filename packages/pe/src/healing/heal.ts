/**
 * Self-healing for the whole cluster. There is one rule: a resource returns to a node on which it kept failing only if
 * something would not run otherwise. That retries a service that is down, and prevents the failback of one that is up.
 * The same rule keeps a copy whose health check fails running on the last node.
 *
 * Whether a node is needed, and what its use would disturb, depends on every kind of constraint. This file therefore
 * interprets none of them. It plans with and without the exclusion, and compares the results.
 */
import { INFINITY, isAddressAgent, temporaryConstraint } from '@systole/cib';
import type { Constraints } from '../constraints/relations.ts';
import {
  cloneOf,
  type ClusterState,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  type Recheck,
  type FailureBackoff,
  topOf,
} from '../observe/cluster-state.ts';
import type { Cleanup } from '../operations/cleanups.ts';
import type { Context } from '../placement/context.ts';
import { place } from '../placement/place.ts';
import type { Placement } from '../placement/placement.ts';
import type { Plan } from '../plan/plan.ts';
import { activatedBy, disturbedBy } from '../repair/compare-plans.ts';
import { planWithRepairs } from '../repair/repair.ts';
import { copiesOf, gainOf, plannedNode, willBePromoted } from '../repair/supply.ts';
import { activeSince, passingSince, stableSeconds } from '../observe/failure-backoff.ts';
import { withStartLimits } from './start-limits.ts';

/** Limits the trial placements of one run, in resources times nodes, so that retries cannot delay a failover much. */
const trialWorkMax = 20_000;
/** How soon a retry is reconsidered if it had to wait for other work. */
const postponementSeconds = 2;
/** When a shared dependency returns, the instances of a clone pass their checks within this time of each other. */
const recoverySpreadSeconds = 30;

type Planner = (placement: Placement, forgotten?: readonly Cleanup[]) => Plan;

/** The backoffs of one top-level resource on one node. They are waived together, because a group moves as a whole. */
interface Option {
  readonly node: Node;
  readonly backoffs: readonly FailureBackoff[];
  readonly failedAt: number;
  readonly retryAt: number;
}

interface Trial extends Option {
  readonly plan: Plan;
  readonly gain: 'service' | 'instance';
  readonly disturbed: readonly PrimitiveInstance[];
}

/** Without backoffs, this is a single placement and its plan. */
export function planWithHealing(
  state: ClusterState,
  constraints: Constraints,
  planner: Planner,
  retriesRecent: boolean,
): { readonly plan: Plan; readonly recheck: Recheck | undefined } {
  const roots = new Set(state.primitives.filter(({ backoffs }) => backoffs.size > 0).map((one) => topOf(one, true)));
  if (roots.size === 0) return { plan: planObeying(state, constraints, planner, new Set()), recheck: undefined };
  const healer = new Healer(state, constraints, planner, [...roots]);
  healer.keepUnhealthy();
  if (healer.retry(retriesRecent)) healer.forget();
  return { plan: withStartLimits(healer.plan, (...start) => healer.mayGiveUp(...start)), recheck: healer.recheck };
}

const planObeying = (
  state: ClusterState,
  constraints: Constraints,
  planner: Planner,
  backoffs: ReadonlySet<FailureBackoff>,
): Plan =>
  planWithRepairs((adjustments) => planner(place(state, constraints, backoffs, backoffs.size > 0, adjustments)));

const backoffsIn = (root: Instance): readonly FailureBackoff[] => [
  ...new Set(primitivesOf(root).flatMap(({ backoffs }) => [...backoffs.values()])),
];

/** The node that failed longest ago comes first, so that all nodes get their turn. */
function optionsOf(backoffs: readonly FailureBackoff[]): readonly Option[] {
  return [...Map.groupBy(backoffs, ({ node }) => node)]
    .map(([node, own]) => ({
      node,
      backoffs: own,
      failedAt: Math.max(...own.map(({ failedAt }) => failedAt)),
      retryAt: Math.max(...own.map(({ retryAt }) => retryAt)),
    }))
    .sort((a, b) => a.failedAt - b.failedAt || a.node.index - b.node.index);
}

/** The nodes that have not been tried since the resource last worked. Their failures say nothing about the current fault. */
function untriedOptions(root: Instance): readonly Option[] {
  const all = backoffsIn(root);
  const workedUntil = Math.max(...all.map((one) => one.workedUntil));
  return optionsOf(all.filter(({ excludesNode }) => excludesNode)).filter(
    ({ backoffs, failedAt }) =>
      !backoffs.some(({ isUnhealthy }) => isUnhealthy) &&
      (failedAt < workedUntil || backoffs.every(({ isForgotten }) => isForgotten)),
  );
}

const healthySinceOf = ({ histories }: PrimitiveInstance): number => Math.min(...histories.map(passingSince));

/** A stopped instance has no promotion score, so no plan can show that its start would end this outage. */
function lacksPrimary(plan: Plan, root: Instance): boolean {
  const candidates = primitivesOf(root).filter((one) => one.isPromotable && one.targetRole === undefined);
  return (
    candidates.some((one) => cloneOf(one)?.promotedMax !== 0) && !candidates.some((one) => willBePromoted(plan, one))
  );
}

/** Whether `resource move` asks for the node, for this resource or for one that must run with it. */
function isRequested({ locations, colocations }: Constraints, root: Instance, node: Node): boolean {
  const moved = new Set(
    locations
      .filter(({ constraintId }) => temporaryConstraint(constraintId) !== undefined)
      .filter(({ scores }) => scores.some((one) => one.node === node && one.score > 0))
      .map(({ resource }) => topOf(resource, true)),
  );
  for (const one of moved) {
    for (const { dependent, primary, score } of colocations) {
      const pair = [topOf(dependent, true), topOf(primary, true)];
      if (score >= INFINITY && pair.includes(one)) for (const each of pair) moved.add(each);
    }
  }
  return moved.has(root);
}

class Healer {
  plan: Plan;
  recheck: Recheck | undefined;
  readonly #state: ClusterState;
  readonly #constraints: Constraints;
  readonly #planner: Planner;
  readonly #roots: readonly Instance[];
  /** The backoffs that `plan` obeys. */
  #obeyed: ReadonlySet<FailureBackoff>;
  /** The backoffs that keep something from running. They explain that to the operator, so they are not forgotten. */
  readonly #obstacles = new Set<FailureBackoff>();
  #work = 0;

  constructor(state: ClusterState, constraints: Constraints, planner: Planner, roots: readonly Instance[]) {
    this.#state = state;
    this.#constraints = constraints;
    this.#planner = planner;
    this.#roots = roots;
    this.#obeyed = new Set(
      roots.flatMap((root) =>
        backoffsIn(root).filter(
          (one) => one.isExhausted && !(one.isForgotten && isRequested(constraints, root, one.node)),
        ),
      ),
    );
    this.plan = planObeying(state, constraints, planner, this.#obeyed);
  }

  /** Leaves unhealthy copies running unless something better is available. Keeping one may allow keeping its dependents. */
  keepUnhealthy(): void {
    const undecided = new Map(
      this.#state.primitives.flatMap((instance) =>
        instance.activeNodes.flatMap((node) => {
          const backoff = instance.backoffs.get(node);
          return backoff?.isUnhealthy === true ? [[backoff, instance] as const] : [];
        }),
      ),
    );
    for (let count = Infinity; undecided.size < count;) {
      count = undecided.size;
      for (const [backoff, instance] of undecided)
        if (!this.#obeyed.has(backoff) || this.#keepOrReplace(instance, backoff.node)) undecided.delete(backoff);
    }
    // The others are stopped. The DC does not plan again after a transition that went as planned.
    if (undecided.keys().some((backoff) => this.#obeyed.has(backoff)) && this.plan.steps.length > 0)
      this.#isDue(this.#state.now + postponementSeconds, 'an unhealthy copy may be due for another attempt');
  }

  /** Returns false if the plan needs no change, because a healthy copy is running or the unhealthy one can move. */
  #keepOrReplace(instance: PrimitiveInstance, node: Node): boolean {
    const root = topOf(instance, true);
    const siblings = primitivesOf(root).filter(({ configId }) => configId === instance.configId);
    const replacements = instance.role === 'Promoted' ? this.#successors(root, siblings) : siblings;
    const healthySince = Math.min(...replacements.map(healthySinceOf));
    if (this.#isDue(healthySince + recoverySpreadSeconds, `${root.id} has a healthy instance`)) return false;
    const addsCopy = (trial: Trial | undefined): trial is Trial =>
      trial !== undefined && copiesOf(trial.plan, instance) > copiesOf(this.plan, instance);
    const [own] = optionsOf(backoffsIn(root).filter((one) => one.node === node));
    const kept = own && this.#try(own);
    if (!addsCopy(kept)) return false;
    // A clone with a spare instance can try other nodes without giving up this copy.
    const hasSpare = copiesOf(kept.plan, instance) < siblings.filter(({ isRemoved }) => !isRemoved).length;
    const trials = (hasSpare ? [] : untriedOptions(root)).map((option) => this.#try(option)).filter(addsCopy);
    const reason = `${root.id} is due for an attempt on another node`;
    this.#adopt(trials.find((trial) => this.#isDue(this.#whenRestored(root, trial, trials), reason)) ?? kept);
    return true;
  }

  /** The primaries that the plan provides. A check may fail in that role only, so each node gets one attempt at it. */
  #successors(root: Instance, siblings: readonly PrimitiveInstance[]): readonly PrimitiveInstance[] {
    const all = backoffsIn(root);
    const workedUntil = Math.max(1, ...all.map((one) => one.workedUntil));
    const tried = all.filter(({ promotionFailedAt }) => promotionFailedAt >= workedUntil);
    for (const backoff of tried) this.#obstacles.add(backoff);
    return siblings.filter(
      (one) =>
        willBePromoted(this.plan, one) &&
        (one.role === 'Promoted' || !tried.some(({ node }) => node === plannedNode(this.plan, one))),
    );
  }

  #adopt({ backoffs, plan }: Trial): void {
    for (const backoff of backoffs) this.#obstacles.add(backoff);
    this.#obeyed = this.#without(backoffs);
    this.plan = plan;
  }

  /** Whether a start is part of a recovery, and the resource would have another node to try or to run on. */
  mayGiveUp(instance: PrimitiveInstance, node: Node): boolean {
    if (instance.backoffs.values().every(({ isForgotten }) => isForgotten) || this.#work > trialWorkMax) return false;
    const root = topOf(instance, true);
    const untried = untriedOptions(root).flatMap(({ backoffs }) => backoffs);
    const tried = backoffsIn(root).filter((one) => one.excludesNode && !untried.includes(one));
    if (tried.some((one) => one.node === node && instance.backoffs.get(node) === one)) return false;
    const obeyed = new Set([...this.#without(untried), ...tried]);
    const assumedFailure = { configId: instance.configId, node };
    return copiesOf(this.#trialPlan(obeyed, assumedFailure), instance) > 0;
  }

  /** Waives the backoffs that are due for a retry. Returns false if some have to wait for the next run. */
  retry(includesRecent: boolean): boolean {
    for (let before: Plan | undefined; before !== this.plan;) {
      before = this.plan;
      // A different resource goes first in each run, in case the limit is reached.
      const first = Math.floor(this.#state.now / postponementSeconds) % this.#roots.length;
      for (const root of [...this.#roots.slice(first), ...this.#roots.slice(0, first)]) {
        if (this.#work > trialWorkMax)
          return this.#isDue(this.#state.now + postponementSeconds, 'more retries are due');
        this.#retry(root, includesRecent);
      }
    }
    return true;
  }

  #retry(root: Instance, includesRecent: boolean): void {
    const { placement } = this.plan;
    const isMissing = (one: PrimitiveInstance): boolean =>
      one.isManaged && one.targetRole !== 'Stopped' && plannedNode(this.plan, one) === undefined;
    const isUrgent = includesRecent && primitivesOf(root).some(isMissing);
    // For the sake of another resource, a healthy one returns only to a node whose failures are old.
    const options = optionsOf(backoffsIn(root).filter((one) => one.excludesNode && this.#obeyed.has(one)))
      .filter(({ node }) => placement.nodes[node.index]?.isAvailable === true)
      .filter(({ backoffs }) => !backoffs.some(({ isUnhealthy }) => isUnhealthy))
      .filter((option) => isUrgent || (this.#isOld(option) && this.#state.primitives.some(isMissing)));
    const reason = `${root.id} is due for another attempt`;
    if (options.filter(({ retryAt }) => this.#isDue(retryAt, reason)).length === 0) return;
    const trials = options.flatMap((option) => this.#try(option) ?? []);
    for (const { backoffs } of trials) for (const backoff of backoffs) this.#obstacles.add(backoff);
    const chosen = trials.find((trial) => {
      const allowedAt =
        trial.gain === 'service' ? this.#whenRestored(root, trial, trials) : this.#whenAdded(root, trial);
      return this.#isDue(Math.max(trial.retryAt, allowedAt), reason);
    });
    if (chosen !== undefined) this.#adopt(chosen);
  }

  #trialPlan(obeyed: ReadonlySet<FailureBackoff>, assumedFailure?: Context['assumedFailure']): Plan {
    return planWithRepairs((adjustments) => {
      this.#work += this.#state.primitives.length * this.#state.nodes.length;
      return this.#planner(place(this.#state, this.#constraints, obeyed, true, adjustments, assumedFailure));
    });
  }

  #try(option: Option): Trial | undefined {
    const plan = this.#trialPlan(this.#without(option.backoffs));
    const gain = gainOf(this.plan, plan);
    if (gain === undefined) return undefined;
    return { ...option, plan, gain, disturbed: disturbedBy(this.plan, plan) };
  }

  /**
   * When a service that is down may be retried. Its floating addresses follow it freely. The rest of its group moves at
   * most once per stable period, and so do other services, but only if every node requires that.
   */
  #whenRestored(root: Instance, trial: Trial, all: readonly Trial[]): number {
    if (this.#isOld(trial)) return 0;
    const victimsOf = ({ disturbed }: Trial): readonly PrimitiveInstance[] =>
      disturbed.filter(({ agent }) => !isAddressAgent(agent));
    const affectsOthers = (one: Trial): boolean => victimsOf(one).some((victim) => topOf(victim, true) !== root);
    if (affectsOthers(trial) && !all.every(affectsOthers)) return Infinity;
    const starts = victimsOf(trial).map(({ histories }) => Math.min(this.#state.now, ...histories.map(activeSince)));
    return Math.max(0, ...starts.map((since) => since + stableSeconds));
  }

  /** When a working clone may get a failed instance back. That is worth no interruption, and must not undo a failover. */
  #whenAdded(root: Instance, { plan, disturbed, failedAt }: Trial): number {
    if (disturbed.length > 0) return Infinity;
    if (activatedBy(plan, this.plan).size > 0) return this.#state.now + postponementSeconds;
    const members = primitivesOf(root);
    if (lacksPrimary(this.plan, root) || !members.some(({ meta }) => meta.has('migration-threshold'))) return 0;
    return members.some(({ meta }) => meta.has('failure-timeout')) ? Infinity : failedAt + stableSeconds;
  }

  /** Clears old failures. A note replaces them for as long as clearing them would cause a failback. */
  forget(): void {
    // A start begins a stable period, and the DC does not plan again after a transition that went as planned.
    if (this.plan.steps.length > 0) this.#isDue(this.#state.now + stableSeconds, 'failures may be due to be forgotten');
    const owners = new Map<FailureBackoff, PrimitiveInstance>();
    for (const root of this.#roots) {
      for (const instance of primitivesOf(root).filter(({ isManaged }) => isManaged)) {
        for (const backoff of instance.backoffs.values())
          if (!owners.has(backoff) && this.#mayForget(root, backoff)) owners.set(backoff, instance);
      }
    }
    if (owners.size === 0) return;
    const attracting = this.#causesOfFailback([...owners.keys()].filter((backoff) => this.#obeyed.has(backoff)));
    const cleanups = [...owners].flatMap(([backoff, instance]): readonly Cleanup[] => {
      const { node, failedAt, isClearable } = backoff;
      const cleanup = {
        task: 'clear_failcount',
        instance,
        node,
        reason: 'it has been stable since it failed',
      } as const;
      if (!attracting.includes(backoff)) return [cleanup];
      return isClearable ? [{ ...cleanup, movedAt: failedAt }] : [];
    });
    if (cleanups.length > 0) this.plan = this.#planner(this.plan.placement, cleanups);
  }

  #mayForget(root: Instance, backoff: FailureBackoff): boolean {
    const { node, isForgotten, isClearable, excludesNode, forgetAt } = backoff;
    if (!node.isOnline || this.#obstacles.has(backoff)) return false;
    if (isForgotten) return true;
    // A move overrides the note, so an earlier move would bring the resource back.
    if (excludesNode && isRequested(this.#constraints, root, node)) return false;
    return isClearable && this.#isDue(forgetAt, `the failures of ${root.id} are forgotten`);
  }

  /** Those of the backoffs without which a running resource would move. */
  #causesOfFailback(backoffs: readonly FailureBackoff[]): readonly FailureBackoff[] {
    if (backoffs.length === 0) return [];
    const plan = planObeying(this.#state, this.#constraints, this.#planner, this.#without(backoffs));
    if (disturbedBy(this.plan, plan).length === 0) return [];
    const targets = activatedBy(this.plan, plan);
    const causes = backoffs.filter(({ node }) => targets.has(node));
    if (causes.length === 0) return backoffs;
    // With its favourite node excluded, the resource may still prefer another one to its current node.
    return [...causes, ...this.#causesOfFailback(backoffs.filter(({ node }) => !targets.has(node)))];
  }

  #without(waived: readonly FailureBackoff[]): ReadonlySet<FailureBackoff> {
    return new Set([...this.#obeyed].filter((backoff) => !waived.includes(backoff)));
  }

  #isOld({ backoffs }: Option): boolean {
    return backoffs.every(({ forgetAt }) => forgetAt <= this.#state.now);
  }

  /** If the time is still to come, a recheck is scheduled for it. */
  #isDue(at: number, reason: string): boolean {
    if (at <= this.#state.now) return true;
    if (at < (this.recheck?.at ?? Infinity)) this.recheck = { at, reason };
    return false;
  }
}
