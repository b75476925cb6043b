/**
 * Placement makes one choice at a time and sees no orders, so it can leave a service down that could run, or move one
 * for nothing. This stage corrects that with one rule: placement is repeated with a small change to its input, and the
 * new plan is used if it is better and stops nothing that would have run. A bad proposal therefore costs only time.
 */
import { type Instance, topOf } from '../observe/cluster-state.ts';
import type { Adjustments, Restriction } from '../placement/adjustments.ts';
import { descending } from '../placement/ranking.ts';
import type { Plan } from '../plan/plan.ts';
import { disturbedBy } from './compare-plans.ts';
import { gatheringOn, type Scope, standstillOf, uprootedIn, withoutRefusedPlaces } from './proposals.ts';
import { relativesOf } from './relatives.ts';
import { homesOf, hostsIn, mayStayOn, rivalsOf, type Service, servicesOf, supportOf } from './services.ts';
import { excess, runningServices, serviceKey, type Supply, supplyOf } from './supply.ts';

/** Limits the trials of one run, in resources times nodes, so that they cannot delay a failover much. */
const trialWorkMax = 10_000;
/** Even the largest cluster gets this many trials. */
const trialsMin = 4;
/** Limits the proposals of one run, in the resources that they examine, because a chain has quadratically many. */
const proposalWorkMax = 100_000;

/** Places all resources, and plans the way there. */
type Attempt = (adjustments: Adjustments) => Plan;

/** If everything that should run keeps or gets a place, and may take it, this is a single attempt. */
export function planWithRepairs(attempt: Attempt): Plan {
  const repairer = new Repairer(attempt);
  repairer.calm();
  repairer.hold();
  repairer.vacate('movable');
  repairer.gather();
  if (repairer.vacate('all')) repairer.gather();
  return repairer.plan;
}

const keyOf = ({ instance, isPromoted }: Service): string => serviceKey(instance, isPromoted);

class Repairer {
  plan: Plan;
  readonly #attempt: Attempt;
  readonly #services: readonly Service[];
  #supply: Supply;
  #unrestricted: Plan;
  #uprooted: Adjustments['uprooted'] = new Set();
  /** The restrictions that keep services running. Refused places are found again in each trial, as they change. */
  #adopted: readonly Restriction[] = [];
  /** For each top-level resource, the restrictions that merely hold it and its relatives in place. */
  readonly #holds = new Map<Instance, readonly Restriction[]>();
  #scope: Scope = 'movable';
  #trialsLeft: number;
  #proposalWork = 0;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
    this.plan = this.#unrestricted = attempt({ restrictions: [], uprooted: this.#uprooted });
    this.#supply = supplyOf(this.plan);
    const { primitives, nodes, options } = this.plan.state;
    const missing = primitives.filter((one) => !this.#supply.has(serviceKey(one, one.isPromotable)));
    this.#services = options.stopsAll ? [] : servicesOf(missing);
    this.#trialsLeft = Math.max(trialsMin, trialWorkMax / (primitives.length * nodes.length));
  }

  /**
   * Stickiness is a reason for others to move only if the resource then stays. Otherwise it would draw them back from
   * its next node, and the cluster would never settle.
   */
  calm(): void {
    const uprooted = new Set(uprootedIn(this.plan));
    if (uprooted.size === 0) return;
    const plan = this.#attempt({ restrictions: [], uprooted });
    const isCalmer = disturbedBy(plan, this.plan).length > 0 && disturbedBy(this.plan, plan).length === 0;
    if (!isCalmer || !this.#adopt(plan, () => true)) return;
    this.#unrestricted = plan;
    this.#uprooted = uprooted;
  }

  /** No preference is worth a running service. This also keeps an earlier repair from being undone. */
  hold(): void {
    for (const service of this.#missing()) {
      const { instance } = service;
      const couldStay = homesOf(service).some((node) => mayStayOn(this.plan, instance, node));
      if (!couldStay || !instance.isCritical || this.#holds.has(topOf(instance, true))) continue;
      const relatives = relativesOf(this.plan.constraints, instance);
      const standstill = standstillOf(this.plan, relatives, service);
      for (const relative of relatives) this.#holds.set(relative, standstill);
      this.#try(standstill, service);
    }
  }

  /** Takes away the places that planning has refused, which frees them for others. Returns whether that helped. */
  vacate(scope: Scope): boolean {
    this.#scope = scope;
    if (withoutRefusedPlaces(this.plan, scope).length === 0) return false;
    const plan = this.#planWith(this.#adopted);
    if (plan === undefined) return false;
    // A place that cannot be taken must not cost a running service, even if a stopped one would benefit from that.
    const running = runningServices(plan.state);
    const saves = excess(supplyOf(plan), this.#supply).some((key) => running.has(key) && !this.#supply.has(key));
    // One more instance of a working clone is worth no interruption.
    const isHarmless = disturbedBy(this.plan, plan).length === 0;
    return this.#adopt(
      plan,
      (gained) => gained.some((key) => isHarmless || !this.#supply.has(key)),
      (key) => saves && !running.has(key),
    );
  }

  /** For each service that is down, tries each node on which it could be together with everything that it needs. */
  gather(): void {
    for (let before: Plan | undefined; before !== this.plan;) {
      before = this.plan;
      for (const service of this.#missing()) if (!this.#supply.has(keyOf(service))) this.#gather(service);
    }
  }

  #gather(service: Service): void {
    if (this.#trialsLeft <= 0 || this.#proposalWork > proposalWorkMax) return;
    const { plan } = this;
    const [homes, scores] = [homesOf(service), plan.placement.ownScores(service.instance)];
    const possible = hostsIn(plan).filter((node) => mayStayOn(plan, service.instance, node));
    const nodes = descending(possible, (node) => [Number(homes.includes(node)), scores.on(node)]);
    if (nodes[0] === undefined) return;
    const support = supportOf(plan, [service]);
    this.#proposalWork += support.length * nodes.length;
    // A running service does not flee from a rival, which might follow it from node to node.
    const staysHome = homes.includes(nodes[0]) && rivalsOf(plan, support).length > 0;
    for (const node of nodes)
      if ((!staysHome || homes.includes(node)) && this.#try(gatheringOn(plan, support, node), service)) return;
  }

  /** Services that are running now come first, then those with a higher priority. */
  #missing(): readonly Service[] {
    const missing = this.#services.filter((service) => !this.#supply.has(keyOf(service)));
    return descending(missing, (service) => [Math.sign(homesOf(service).length), service.instance.priority]);
  }

  /** Adopts the proposal if it lets the service run. It replaces earlier restrictions of the same resources, and their hold. */
  #try(proposal: readonly Restriction[], service: Service): boolean {
    if (proposal.length === 0) return false;
    const subjectOf = ({ resource, isForPromotion }: Restriction): string => `${resource} ${isForPromotion}`;
    const replaced = new Set(proposal.map(subjectOf));
    const held = new Set(this.#holds.get(topOf(service.instance, true)));
    const restrictions = [
      ...this.#adopted.filter((one) => !replaced.has(subjectOf(one)) && !held.has(one)),
      ...proposal,
    ];
    const plan = this.#planWith(restrictions);
    if (plan === undefined || !this.#adopt(plan, (gained) => gained.includes(keyOf(service)))) return false;
    this.#adopted = restrictions;
    return true;
  }

  /** Repeats the attempt until no refused place is left. Returns the last plan, or none if no trial was allowed. */
  #planWith(given: readonly Restriction[]): Plan | undefined {
    let restrictions = given;
    let plan = given.length === 0 ? this.#unrestricted : undefined;
    for (;;) {
      if (plan !== undefined) {
        const added = newRefusals(plan, this.#scope, restrictions);
        if (added.length === 0) return plan;
        restrictions = [...restrictions, ...added];
      }
      if (this.#trialsLeft-- <= 0) return plan;
      plan = this.#attempt({ restrictions, uprooted: this.#uprooted });
    }
  }

  /** Uses the plan if it is better, given the services of which it provides more, and if it loses nothing. */
  #adopt(
    plan: Plan,
    isBetter: (gained: readonly string[]) => boolean,
    isDispensable?: (key: string) => boolean,
  ): boolean {
    const after = supplyOf(plan);
    if (!isBetter(excess(after, this.#supply))) return false;
    if (excess(this.#supply, after).some((key) => isDispensable?.(key) !== true)) return false;
    this.plan = plan;
    this.#supply = after;
    return true;
  }
}

/** A missing partner may get its node once a resource that cannot start anywhere has given it up, so that comes first. */
function newRefusals(plan: Plan, scope: Scope, restrictions: readonly Restriction[]): readonly Restriction[] {
  const known = Map.groupBy(restrictions, ({ resource }) => resource);
  const isNew = (one: Restriction): boolean => known.get(one.resource)?.some((other) => covers(other, one)) !== true;
  const movable = withoutRefusedPlaces(plan, 'movable');
  if (movable.length > 0 || scope === 'movable') return movable.filter(isNew);
  const everywhere = withoutRefusedPlaces(plan, 'everywhere').filter(isNew);
  return everywhere.length > 0 ? everywhere : withoutRefusedPlaces(plan, scope).filter(isNew);
}

const covers = (known: Restriction, one: Restriction): boolean =>
  known.isForPromotion === one.isForPromotion && one.nodes.every((node) => known.nodes.includes(node));
