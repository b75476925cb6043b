/** Decides which backoffs to waive in one set of connected resources. */
import { isAddressAgent } from '@systole/cib';
import {
  cloneOf,
  type FailureBackoff,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import { activeSince, passingSince, stableSeconds } from '../observe/failure-backoff.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { blockedGoals } from '../repair/blocked-goals.ts';
import { activatedBy } from '../repair/compare-plans.ts';
import type { Repaired } from '../repair/repair.ts';
import type { ConnectedSet } from '../repair/search.ts';
import { copiesOf, goalKey, missingGoals, plannedNode, willBePromoted } from '../repair/supply.ts';
import { type Deadlines, postponementSeconds } from './deadlines.ts';
import { backoffsIn, type Option, optionsOf, untriedOptions } from './options.ts';
import { type Trial, Trials } from './trials.ts';

/** When a shared dependency returns, the instances of a clone pass their checks within this time of each other. */
export const recoverySpreadSeconds = 30;

/** If this many starts in a row leave a service unhealthy, the nodes are unlikely to be the cause. */
const quickUnhealthyStartsMax = 3;

/** What the healers of all sets contribute to. */
export interface Ledger {
  /** The backoffs that the plan obeys. */
  readonly obeyed: Set<FailureBackoff>;
  /** The backoffs that keep something from running. They explain that to the operator, so they are not forgotten. */
  readonly obstacles: Set<FailureBackoff>;
  readonly deadlines: Deadlines;
}

const healthySinceOf = ({ histories }: PrimitiveInstance): number => Math.min(...histories.map(passingSince));

const isMissingIn = (plan: Outcomes, one: PrimitiveInstance): boolean =>
  one.isManaged && one.targetRole !== 'Stopped' && plannedNode(plan, one) === undefined;

/** A stopped instance has no promotion score, so no plan can show that its start would end this outage. */
function lacksPrimary(plan: Outcomes, root: Instance): boolean {
  const candidates = primitivesOf(root).filter((one) => one.isPromotable && one.targetRole === undefined);
  return (
    candidates.some((one) => cloneOf(one)?.promotedMax !== 0) && !candidates.some((one) => willBePromoted(plan, one))
  );
}

export class Healer {
  readonly #trials: Trials;
  readonly #ledger: Ledger;
  /** The set's top-level resources that have backoffs. */
  readonly #roots: readonly Instance[];
  readonly #unfinished = new Set<Instance>();
  #adoptions = 0;

  constructor(set: ConnectedSet, repaired: Repaired, roots: readonly Instance[], ledger: Ledger) {
    this.#trials = new Trials(set, repaired, ledger.obeyed);
    this.#ledger = ledger;
    this.#roots = roots;
  }

  heal(retriesRecent: boolean): Repaired {
    this.#keepUnhealthy();
    this.#trials.renewBudget();
    this.#retryAll(retriesRecent);
    this.#trials.renewBudget();
    // Without its trials, it is unknown which of a resource's failures may be forgotten.
    for (const backoff of [...this.#unfinished].flatMap(backoffsIn)) this.#ledger.obstacles.add(backoff);
    const result = this.#trials.update();
    return { ...result, unfinished: [...new Set([...result.unfinished, ...this.#unfinished])] };
  }

  /** Whether a start is part of a recovery, and the resource would have another node to try or to run on. */
  mayGiveUp(instance: PrimitiveInstance, node: Node): boolean {
    if (instance.backoffs.values().every(({ isForgotten }) => isForgotten)) return false;
    const root = topOf(instance, true);
    const untried = untriedOptions(root).flatMap(({ backoffs }) => backoffs);
    const tried = backoffsIn(root).filter((one) => one.excludesNode && !untried.includes(one));
    if (tried.some((one) => one.node === node && instance.backoffs.get(node) === one)) return false;
    const plan = this.#trials.predict(root, (conditions) => ({
      ...conditions,
      backoffs: new Set([...conditions.backoffs.values().filter((one) => !untried.includes(one)), ...tried]),
      assumedFailure: { configId: instance.configId, node },
    }));
    return plan !== undefined && copiesOf(plan, instance) > 0;
  }

  /** Leaves unhealthy copies running unless something better is available. Keeping one may allow keeping its dependents. */
  #keepUnhealthy(): void {
    const { obeyed } = this.#ledger;
    const unhealthy = new Map<FailureBackoff, PrimitiveInstance>();
    for (const instance of this.#roots.flatMap(primitivesOf)) {
      for (const node of instance.activeNodes) {
        const backoff = instance.backoffs.get(node);
        if (backoff?.isUnhealthy === true) unhealthy.set(backoff, instance);
      }
    }
    const decided = new Set<FailureBackoff>();
    for (let adoptions = -1; adoptions < this.#adoptions;) {
      adoptions = this.#adoptions;
      const open = [...unhealthy].filter(([backoff]) => obeyed.has(backoff) && !decided.has(backoff));
      const postponed = this.#trials.budget.sweep(open, ([backoff, instance]) => {
        const verdict = obeyed.has(backoff) ? this.#keepOrReplace(instance, backoff.node) : 'unchanged';
        if (verdict === 'decided') decided.add(backoff);
        return verdict !== 'postponed';
      });
      for (const [{ node }, instance] of postponed) this.#keepUntried(topOf(instance, true), node);
      this.#trials.update();
    }
  }

  /** The plan is `unchanged` if a healthy copy is running, or if the unhealthy one can move. */
  #keepOrReplace(instance: PrimitiveInstance, node: Node): 'unchanged' | 'decided' | 'postponed' {
    const { deadlines } = this.#ledger;
    const root = topOf(instance, true);
    const siblings = primitivesOf(root).filter(({ configId }) => configId === instance.configId);
    const replacements = instance.role === 'Promoted' ? this.#successors(root, siblings) : siblings;
    const healthySince = Math.min(...replacements.map(healthySinceOf));
    if (deadlines.isDue(healthySince + recoverySpreadSeconds, `${root.id} has a healthy instance`)) return 'unchanged';
    const wanted = siblings.filter(({ isRemoved }) => !isRemoved).length;
    const reason = `${root.id} is due for an attempt on another node`;
    const nextStartAt = nextStartAfter(instance, node);
    if (copiesOf(this.#trials.planOf(root), instance) >= wanted) {
      if (deadlines.isDue(nextStartAt, reason)) return 'unchanged';
      this.#keep(root, node);
      return 'decided';
    }
    const addingCopy = (trial: Trial | undefined): Trial | undefined =>
      trial && copiesOf(trial.after.plan, instance) > copiesOf(trial.before, instance) ? trial : undefined;
    const own = ownOptions(root, node);
    const kept = this.#trials.choose(root, own, (tryOption) => addingCopy(own.map(tryOption)[0]));
    if (kept === undefined || kept === 'postponed') return kept ?? 'unchanged';
    // A clone with a spare instance can try other nodes without giving up this copy.
    const untried = copiesOf(kept.after.plan, instance) < wanted ? [] : untriedOptions(root);
    const other = this.#trials.choose(root, untried, (tryOption) =>
      firstDue(
        untried,
        untried,
        (option) => addingCopy(tryOption(option)),
        (trial, all) => deadlines.isDue(Math.max(nextStartAt, this.#whenRestored(root, trial, all)), reason),
      ),
    );
    if (other === 'postponed') return other;
    this.#adopt(other ?? kept);
    return 'decided';
  }

  /** A copy is never stopped merely because there was no time to find out whether it is the last one. */
  #keepUntried(root: Instance, node: Node): void {
    this.#keep(root, node);
    if (untriedOptions(root).length > 0) this.#unfinished.add(root);
  }

  #keep(root: Instance, node: Node): void {
    for (const option of ownOptions(root, node)) {
      this.#trials.waive(root, option);
      for (const backoff of option.backoffs) this.#ledger.obstacles.add(backoff);
    }
    this.#adoptions += 1;
  }

  /** The primaries that the plan provides. A check may fail in that role only, so each node gets one attempt at it. */
  #successors(root: Instance, siblings: readonly PrimitiveInstance[]): readonly PrimitiveInstance[] {
    const plan = this.#trials.planOf(root);
    const all = backoffsIn(root);
    const workedUntil = Math.max(1, ...all.map((one) => one.workedUntil));
    const tried = all.filter(({ promotionFailedAt }) => promotionFailedAt >= workedUntil);
    for (const backoff of tried) this.#ledger.obstacles.add(backoff);
    return siblings.filter(
      (one) =>
        willBePromoted(plan, one) &&
        (one.role === 'Promoted' || !tried.some(({ node }) => node === plannedNode(plan, one))),
    );
  }

  #adopt(trial: Trial): void {
    for (const backoff of trial.backoffs) this.#ledger.obstacles.add(backoff);
    this.#trials.adopt(trial);
    this.#adoptions += 1;
  }

  /** Waives the backoffs that are due for a retry. */
  #retryAll(includesRecent: boolean): void {
    // Resources that compete for a node take turns.
    const first = Math.floor(this.#ledger.deadlines.now / postponementSeconds) % this.#roots.length;
    const roots = [...this.#roots.slice(first), ...this.#roots.slice(0, first)];
    let postponed: readonly Instance[] = [];
    for (let adoptions = -1; adoptions < this.#adoptions && postponed.length === 0;) {
      adoptions = this.#adoptions;
      const { plan } = this.#trials.update();
      // A clone that has all its instances may still lack a primary.
      if (!plan.state.primitives.some((one) => isMissingIn(plan, one)) && missingGoals(plan).length === 0) return;
      postponed = this.#trials.budget.sweep(roots, (root) => this.#retry(root, includesRecent));
    }
    for (const root of postponed) this.#unfinished.add(root);
  }

  /** Returns false if the budget did not allow the trials. */
  #retry(root: Instance, includesRecent: boolean): boolean {
    const { obeyed, obstacles, deadlines } = this.#ledger;
    const plan = this.#trials.planOf(root);
    const missing = primitivesOf(root).filter((one) => isMissingIn(plan, one));
    const isUrgent = includesRecent && missing.length > 0;
    // For the sake of another resource, a healthy one returns only to a node whose failures are old.
    const options = optionsOf(backoffsIn(root).filter((one) => one.excludesNode && obeyed.has(one)))
      .filter(({ node }) => plan.placement.nodes[node.index]?.isAvailable === true)
      .filter(({ backoffs }) => !backoffs.some(({ isUnhealthy }) => isUnhealthy))
      .filter((option) => isUrgent || this.#isOld(option));
    const reason = `${root.id} is due for another attempt`;
    const due = options.filter(({ retryAt }) => deadlines.isDue(retryAt, reason));
    const isWaiting = (one: PrimitiveInstance): boolean => blockedGoals(plan).waiting.has(goalKey(one, false));
    if (due.length === 0 || (missing.length > 0 && missing.every(isWaiting))) return true;
    const chosen = this.#trials.choose(root, options, (tryOption) => {
      for (const option of options)
        if (option.backoffs.some(({ forgetAt }) => forgetAt < Infinity) && tryOption(option) !== undefined)
          for (const backoff of option.backoffs) obstacles.add(backoff);
      return firstDue(due, options, tryOption, (trial, all) => {
        const allowedAt =
          trial.gain === 'service' ? this.#whenRestored(root, trial, all) : this.#whenAdded(root, trial);
        return deadlines.isDue(allowedAt, reason);
      });
    });
    if (chosen !== undefined && chosen !== 'postponed') this.#adopt(chosen);
    return chosen !== 'postponed';
  }

  /**
   * When a service that is down may be retried. Its floating addresses follow it freely. The rest of its group moves at
   * most once per stable period, and so do other services, but only if every node requires that.
   */
  #whenRestored(root: Instance, trial: Trial, all: () => readonly Trial[]): number {
    if (this.#isOld(trial)) return 0;
    const { now } = this.#ledger.deadlines;
    const victimsOf = ({ disturbed }: Trial): readonly PrimitiveInstance[] =>
      disturbed.filter(({ agent }) => !isAddressAgent(agent));
    const affectsOthers = (one: Trial): boolean => victimsOf(one).some((victim) => topOf(victim, true) !== root);
    if (affectsOthers(trial) && !all().every(affectsOthers)) return Infinity;
    const starts = victimsOf(trial).map(({ histories }) => Math.min(now, ...histories.map(activeSince)));
    return Math.max(0, ...starts.map((since) => since + stableSeconds));
  }

  /** When a working clone may get a failed instance back. That is worth no interruption, and must not undo a failover. */
  #whenAdded(root: Instance, { before, after, disturbed, failedAt }: Trial): number {
    if (disturbed.length > 0) return Infinity;
    if (activatedBy(after.plan, before).size > 0) return this.#ledger.deadlines.now + postponementSeconds;
    const members = primitivesOf(root);
    if (lacksPrimary(before, root) || !members.some(({ meta }) => meta.has('migration-threshold'))) return 0;
    return members.some(({ meta }) => meta.has('failure-timeout')) ? Infinity : failedAt + stableSeconds;
  }

  #isOld({ backoffs }: Option): boolean {
    return backoffs.every(({ forgetAt }) => forgetAt <= this.#ledger.deadlines.now);
  }
}

/** When the unhealthy copy on the node may be given up for an attempt on another node. */
function nextStartAfter({ backoffs }: PrimitiveInstance, node: Node): number {
  const all = [...backoffs.values()];
  const workedUntil = Math.max(...all.map((one) => one.workedUntil));
  const earlier = all.filter((one) => one.wasUnhealthy && one.excludesNode && one.failedAt >= workedUntil);
  return earlier.length + 1 < quickUnhealthyStartsMax ? 0 : (backoffs.get(node)?.failedAt ?? 0) + stableSeconds;
}

/** The option of staying on the node. */
const ownOptions = (root: Instance, node: Node): readonly Option[] =>
  optionsOf(backoffsIn(root).filter((one) => one.node === node));

/** The first candidate that gains something and is due. The other options are tried only if `isDue` asks for them. */
function firstDue(
  candidates: readonly Option[],
  options: readonly Option[],
  tryOption: (option: Option) => Trial | undefined,
  isDue: (trial: Trial, all: () => readonly Trial[]) => boolean,
): Trial | undefined {
  const all = (): readonly Trial[] => options.flatMap((option) => tryOption(option) ?? []);
  return candidates
    .values()
    .map(tryOption)
    .find((trial) => trial !== undefined && isDue(trial, all));
}
