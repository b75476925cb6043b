/**
 * Placement makes one choice at a time and sees no orders, so it can miss a goal that could be met, or move a resource
 * for nothing. This stage corrects that with one rule: placement is repeated with a small change to its input, and the
 * new plan is used if it is better and stops nothing that would have run. A bad proposal therefore costs only time.
 */
import { INFINITY } from '@systole/cib';
import { type Instance, topOf } from '../observe/cluster-state.ts';
import { type Adjustments, noAdjustments, type Restriction } from '../placement/adjustments.ts';
import { descending } from '../placement/ranking.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { blockedGoals } from './blocked-goals.ts';
import { Budget } from './budget.ts';
import { disturbedBy } from './compare-plans.ts';
import { type Goal, homesOf, hostsIn, mayStayOn, rivalsOf, supportOf } from './goals.ts';
import { isKeptIn, pinsIn } from './pins.ts';
import { confinement, gatheringOn, type Scope, standstillOf, uprootedIn, withoutRefusedPlaces } from './proposals.ts';
import { Relatives } from './relatives.ts';
import { excess, goalKey, keyOf, missingGoals, refusalOf, runningGoals, type Supply, supplyOf } from './supply.ts';

/** Limits the trials for one set of resources, in primitives times nodes. */
const trialWorkMax = 10_000;
/** What a proposal costs for each primitive that it examines, compared to a trial. A chain has quadratically many. */
const proposalCost = 0.05;
/** A proposal for at most this many primitives is made even after the budget is spent, because it may need no trial. */
const smallSupportMax = 32;

/** Places the resources, and decides what happens to each. */
type Attempt = (adjustments: Adjustments) => Outcomes;

export interface Repaired {
  readonly plan: Outcomes;
  /** The input from which placement arrives at the plan. */
  readonly adjustments: Adjustments;
  /** The top-level resources with a missing goal for which some proposal has not been tried. */
  readonly unfinished: readonly Instance[];
}

/** The top-level resources for which `repair` has a proposal, or an obligation. */
export function needingRepair(plan: Outcomes): readonly Instance[] {
  return [
    ...missingGoals(plan).map(({ instance }) => instance),
    ...plan.state.primitives.filter((one) => refusalOf(plan, one, 'start') ?? refusalOf(plan, one, 'promote')),
    ...uprootedIn(plan),
    ...pinsIn(plan).map(({ goal }) => goal.instance),
  ].map((one) => topOf(one, true));
}

/** If everything that should run keeps or gets a place in the first plan, and may take it, no attempt is made. */
export function repair(attempt: Attempt, first: Outcomes = attempt(noAdjustments)): Repaired {
  if (needingRepair(first).length === 0) return { plan: first, adjustments: noAdjustments, unfinished: [] };
  const repairer = new Repairer(attempt, first);
  repairer.pin();
  repairer.calm();
  repairer.hold();
  repairer.vacate('movable');
  repairer.gather();
  if (repairer.vacate('all')) repairer.gather();
  return repairer.result;
}

type Trial = Pick<Repaired, 'plan' | 'adjustments'>;

class Repairer {
  readonly #attempt: Attempt;
  readonly #budget: Budget;
  #current: Trial;
  /** The plan without any proposal. Its adjustments apply to all trials. */
  #base: Trial;
  #goals: readonly Goal[];
  /** The restrictions that keep goals running. Refused places are found again in each trial, as they change. */
  #adopted: readonly Restriction[] = [];
  /** For each top-level resource, the restrictions that merely hold it and its relatives in place. */
  readonly #holds = new Map<Instance, readonly Restriction[]>();
  /** The goals that each rejected proposal would meet. The dependents of one primary all propose the same. */
  readonly #rejected = new Map<string, readonly string[]>();
  #scope: Scope = 'movable';
  #postponed: readonly Goal[] = [];
  #isCutShort = false;

  constructor(attempt: Attempt, first: Outcomes) {
    this.#attempt = attempt;
    this.#budget = new Budget(first.state, trialWorkMax);
    this.#current = this.#base = { plan: first, adjustments: noAdjustments };
    this.#goals = missingGoals(first);
  }

  get result(): Repaired {
    const open = (this.#isCutShort ? this.#goals : this.#postponed).filter((goal) => this.#isOpen(goal));
    return { ...this.#current, unfinished: [...new Set(open.map(({ instance }) => topOf(instance, true)))] };
  }

  get #plan(): Outcomes {
    return this.#current.plan;
  }

  get #supply(): Supply {
    return supplyOf(this.#plan);
  }

  /** Keeps the prerequisites of unmanaged resources in place, even at the cost of a goal. A pin that fails is dropped. */
  pin(): void {
    for (let pins = pinsIn(this.#plan); pins.length > 0;) {
      const adjustments = { ...noAdjustments, restrictions: pins.map(({ restriction }) => restriction) };
      const plan = pins.every((pin) => isKeptIn(this.#plan, pin)) ? this.#plan : this.#attempt(adjustments);
      const kept = pins.filter((pin) => isKeptIn(plan, pin));
      if (kept.length === pins.length) {
        this.#current = this.#base = { plan, adjustments };
        this.#goals = missingGoals(plan);
        return;
      }
      pins = kept;
    }
  }

  /**
   * Stickiness is a reason for others to move only if the resource then stays. Otherwise it would draw them back from
   * its next node, and the cluster would never settle.
   */
  calm(): void {
    const adjustments = { ...this.#base.adjustments, uprooted: new Set(uprootedIn(this.#plan)) };
    if (adjustments.uprooted.size === 0) return;
    const plan = this.#attempt(adjustments);
    const isCalmer = disturbedBy(plan, this.#plan).length > 0 && disturbedBy(this.#plan, plan).length === 0;
    if (isCalmer && this.#adopt({ plan, adjustments }, () => true)) this.#base = this.#current;
  }

  /** No preference is worth a running service. This also keeps an earlier repair from being undone. */
  hold(): void {
    const running = this.#missing().filter((goal) => goal.instance.isCritical && homesOf(goal).length > 0);
    if (running.length === 0) return;
    const { colocations, orders } = this.#plan.constraints;
    const relatives = new Relatives(colocations, orders);
    this.#postponed = this.#budget.sweep(running, (goal) => {
      const { instance } = goal;
      const couldStay = homesOf(goal).some((node) => mayStayOn(this.#plan, instance, node));
      if (!couldStay || this.#holds.has(topOf(instance, true))) return true;
      if (this.#budget.isSpent) return false;
      const standstill = standstillOf(this.#plan, relatives.of(instance), goal);
      for (const relative of relatives.of(instance)) this.#holds.set(relative, standstill);
      return this.#try(standstill, goal, goal.isPromoted ? yieldingTo(this.#plan, goal) : undefined) !== 'postponed';
    });
  }

  /** Takes away the places that planning has refused, which frees them for others. Returns whether that helped. */
  vacate(scope: Scope): boolean {
    this.#scope = scope;
    this.#rejected.clear();
    if (withoutRefusedPlaces(this.#plan, scope).length === 0) return false;
    const trial = this.#planWith(this.#adopted);
    // A place that cannot be taken must not cost a running service, even if a stopped one would benefit from that.
    const running = runningGoals(trial.plan.state);
    const saves = excess(supplyOf(trial.plan), this.#supply).some((key) => running.has(key) && !this.#supply.has(key));
    // One more instance of a working clone is worth no interruption.
    return this.#adopt(
      trial,
      (gained) =>
        gained.some((key) => !this.#supply.has(key)) ||
        (gained.length > 0 && disturbedBy(this.#plan, trial.plan).length === 0),
      (key) => saves && !running.has(key),
    );
  }

  /** For each missing goal, tries each node on which it could be together with everything that it needs. */
  gather(): void {
    let postponed: readonly Goal[] = [];
    for (let before: Trial | undefined; before !== this.#current && postponed.length === 0;) {
      before = this.#current;
      postponed = this.#budget.sweep(this.#missing(), (goal) => !this.#isOpen(goal) || this.#gather(goal));
    }
    this.#postponed = [...this.#postponed, ...postponed];
  }

  /** Returns false if the budget did not cover all nodes. */
  #gather(goal: Goal): boolean {
    const plan = this.#plan;
    const [homes, scores] = [homesOf(goal), plan.placement.ownScores(goal.instance)];
    const hosts = blockedGoals(plan).all.has(keyOf(goal)) ? homes : hostsIn(plan);
    const possible = hosts.filter((node) => mayStayOn(plan, goal.instance, node));
    const nodes = descending(possible, (node) => [Number(homes.includes(node)), scores.on(node)]);
    if (nodes[0] === undefined) return true;
    const support = supportOf(plan, [goal], this.#budget.isSpent ? smallSupportMax : Infinity);
    if (support.length > smallSupportMax) {
      if (this.#budget.isSpent) return false;
      this.#budget.spend((proposalCost * support.length) / plan.state.primitives.length);
    }
    // A running service does not flee from a rival, which might follow it from node to node.
    const staysHome = homes.includes(nodes[0]) && rivalsOf(plan, support).length > 0;
    const unpromoted = withoutPromotion(plan, goal);
    for (const extra of unpromoted === undefined ? [[]] : [[], [unpromoted]]) {
      for (const node of this.#budget.ordered(nodes)) {
        if (staysHome && !homes.includes(node)) continue;
        const proposal = gatheringOn(plan, support, node);
        const verdict = proposal.length === 0 ? 'rejected' : this.#try([...proposal, ...extra], goal);
        if (verdict !== 'rejected') return verdict === 'adopted';
      }
    }
    return true;
  }

  /** The goal is missing. A blocked one cannot start, but it may be able to stay where it is. */
  #isOpen(goal: Goal): boolean {
    const key = keyOf(goal);
    return !this.#supply.has(key) && (homesOf(goal).length > 0 || !blockedGoals(this.#plan).all.has(key));
  }

  /** Goals that are running now come first, then those with a higher priority. */
  #missing(): readonly Goal[] {
    const missing = this.#goals.filter((goal) => !this.#supply.has(keyOf(goal)));
    return descending(missing, (goal) => [Math.sign(homesOf(goal).length), goal.instance.priority]);
  }

  /** Adopts the proposal if it meets the goal. It replaces earlier restrictions of the same resources, and their hold. */
  #try(
    proposal: readonly Restriction[],
    goal: Goal,
    isDispensable?: (key: string) => boolean,
  ): 'adopted' | 'rejected' | 'postponed' {
    if (proposal.length === 0) return 'rejected';
    const replaced = new Set(proposal.map(subjectOf));
    const hold = this.#holds.get(topOf(goal.instance, true)) ?? [];
    const signature = [...hold.slice(0, 1), ...proposal].map(signatureOf).join();
    if (this.#rejected.get(signature)?.includes(keyOf(goal)) === false) return 'rejected';
    if (this.#budget.isSpent) return 'postponed';
    const held = new Set(hold);
    const restrictions = [
      ...this.#adopted.filter((one) => !replaced.has(subjectOf(one)) && !held.has(one)),
      ...proposal,
    ];
    const trial = this.#planWith(restrictions);
    if (this.#adopt(trial, (gained) => gained.includes(keyOf(goal)), isDispensable)) {
      this.#adopted = restrictions;
      return 'adopted';
    }
    const after = supplyOf(trial.plan);
    this.#rejected.set(signature, excess(this.#supply, after).length > 0 ? [] : excess(after, this.#supply));
    return 'rejected';
  }

  /** Repeats the attempt until no refused place is left. Beyond the budget, an instance can still try each node. */
  #planWith(given: readonly Restriction[]): Trial {
    const { restrictions: pins, uprooted } = this.#base.adjustments;
    let restrictions = given;
    let trial = given.length === 0 ? this.#base : undefined;
    for (let round = 0; ; round++) {
      if (trial !== undefined) {
        const added = newRefusals(trial.plan, this.#scope, restrictions);
        if (added.length === 0) return trial;
        if (this.#budget.isSpent && round > trial.plan.state.nodes.length + 1) {
          this.#isCutShort = true;
          return trial;
        }
        restrictions = [...restrictions, ...added];
      }
      this.#budget.spend();
      const adjustments = { restrictions: [...pins, ...restrictions], uprooted };
      trial = { plan: this.#attempt(adjustments), adjustments };
    }
  }

  /** Uses the plan if it is better, given the goals for which it provides more, and if it loses nothing. */
  #adopt(
    trial: Trial,
    isBetter: (gained: readonly string[]) => boolean,
    isDispensable?: (key: string) => boolean,
  ): boolean {
    const after = supplyOf(trial.plan);
    if (!isBetter(excess(after, this.#supply))) return false;
    if (excess(this.#supply, after).some((key) => isDispensable?.(key) !== true)) return false;
    this.#current = trial;
    this.#rejected.clear();
    return true;
  }
}

/** A clone does not lose its primary for a stopped service of no higher priority. Each would displace the other in turn. */
function yieldingTo({ state }: Outcomes, { instance }: Goal): (key: string) => boolean {
  const running = runningGoals(state);
  const peers = new Set(
    state.primitives.filter(({ priority }) => priority <= instance.priority).map((one) => goalKey(one, false)),
  );
  return (key) => peers.has(key) && !running.has(key);
}

const subjectOf = ({ resource, isForPromotion }: Restriction): string => `${resource} ${isForPromotion}`;

const signatureOf = (one: Restriction): string => `${subjectOf(one)} ${one.nodes.map(({ index }) => index).join(' ')}`;

/** A missing partner may get its node once a resource that cannot start anywhere has given it up, so that comes first. */
function newRefusals(plan: Outcomes, scope: Scope, restrictions: readonly Restriction[]): readonly Restriction[] {
  const known = Map.groupBy(restrictions, ({ resource }) => resource);
  const isNew = (one: Restriction): boolean => known.get(one.resource)?.some((other) => covers(other, one)) !== true;
  const repelling = repellersIn(plan);
  const phantoms =
    repelling.size === 0 ? [] : withoutRefusedPlaces(plan, scope).filter((one) => repelling.has(one.resource));
  if (phantoms.some(isNew)) return phantoms.filter(isNew);
  const movable = withoutRefusedPlaces(plan, 'movable');
  if (movable.length > 0 || scope === 'movable') return movable.filter(isNew);
  const everywhere = withoutRefusedPlaces(plan, 'everywhere').filter(isNew);
  if (everywhere.length === 0) return withoutRefusedPlaces(plan, scope).filter(isNew);
  return [...everywhere, ...withoutSuccessors(plan).filter(isNew)];
}

/**
 * The clones whose unpromoted instances others must avoid. Those others may be refused only because they have joined an
 * instance that cannot be promoted, so the clone gives up its places first.
 */
const repellersIn = ({ constraints }: Outcomes): ReadonlySet<string> =>
  new Set(
    constraints.colocations.flatMap(({ score, primary, primaryRole }) =>
      score <= -INFINITY && primaryRole === 'Unpromoted' ? topOf(primary, true).configId : [],
    ),
  );

/** An instance that would evict another resource by its promotion can still run unpromoted. */
function withoutPromotion(plan: Outcomes, goal: Goal): Restriction | undefined {
  const promoted = { instance: goal.instance, isPromoted: true };
  if (goal.isPromoted || !goal.instance.isPromotable || homesOf(promoted).length > 0) return undefined;
  const link = plan.placement.links
    .fromDependents(topOf(goal.instance, true))
    .find(({ score, primaryRole }) => score <= -INFINITY && primaryRole === 'Promoted');
  return link && confinement(plan, promoted, [], { type: 'promotionStops', resource: link.dependent.configId });
}

/** Blocked goals that are waiting for capacity would inherit the freed places, and give them up one trial at a time. */
function withoutSuccessors(plan: Outcomes): readonly Restriction[] {
  if (plan.state.options.placementStrategy === 'default') return [];
  const lacksCapacity = ({ instance }: Goal): boolean => {
    const { node, scores } = plan.placement.places[instance.index] ?? {};
    const sources = node === undefined ? plan.state.nodes.flatMap((one) => scores?.contributionsOn(one) ?? []) : [];
    return sources.some(({ source }) => source.type === 'utilization');
  };
  return missingGoals(plan)
    .filter((goal) => !goal.isPromoted && homesOf(goal).length === 0 && blockedGoals(plan).waiting.has(keyOf(goal)))
    .filter(lacksCapacity)
    .map((goal) => confinement(plan, goal, [], { type: 'prerequisite' }));
}

const covers = (known: Restriction, one: Restriction): boolean =>
  known.isForPromotion === one.isForPromotion && one.nodes.every((node) => known.nodes.includes(node));
