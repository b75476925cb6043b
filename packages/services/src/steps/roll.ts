/**
 * Requests the restart of a service, and watches it. The policy engine decides the order, tests each instance before it
 * stops the next, and stalls at the first failure.
 */
import { type Cib, type ServiceParts, verdictWaitMaxMs } from '@systole/cib';
import { callsOf, endRestarts, requestRestart } from '@systole/language/edits/restart';
import { reportRolls, type RollReport } from '@systole/pe';
import { type Failure, isForced } from '@systole/procedures/driven-record';
import { done, editing, isSettled } from '@systole/procedures/driven-steps';
import { stateOf } from '@systole/procedures/services';
import { serviceNamed } from '../parts.ts';
import { awaitVerdict } from './reachability.ts';
import { awaitingRestart, copiesOf, type Copy, holdersOf, problemsOf, successorsOf } from './copies.ts';
import type { Roll, RollRequest, ServiceAction, ServiceDecision, ServiceRound } from './memory.ts';
import { needRestartable, restartOrder } from './restart-order.ts';
import {
  awaitsNeededService,
  cleaningUp,
  failureOn,
  hasActionsOn,
  idleMs,
  isLastInstance,
  outageWithout,
  type RollPlan,
  wasNotRestarted,
  wentOffline,
} from './restart-plan.ts';

/** The cluster drops a request whenever it pauses. This limits the repetitions for one instance. */
const attemptsMax = 3;
/** An idle cluster may not have seen the previous settings yet. */
const noticeMs = 1000;

const instanceTimeoutMs = ({ timeoutMs, minUptimeMs }: RollPlan): number => timeoutMs + minUptimeMs + verdictWaitMaxMs;

/** Refuses a roll that would interrupt the service, and records which starts it replaces. */
function prepare(round: ServiceRound, plan: RollPlan, primitives: readonly string[] = []): ServiceDecision {
  const { cib, state, present } = round;
  const service = serviceNamed(cib.configuration, plan.endpoints.name);
  if (awaitsNeededService(round, service.name)) return undefined;
  needRestartable(state, service);
  const copies = copiesOf(state, service);
  const serving = copies.filter(({ isServing }) => isServing).map(({ node }) => node);
  const [last] = [...holdersOf(state, service), ...serving].filter((node) => plan.nodes.includes(node));
  // Instances that are broken or unreachable now are repaired first, and may then take over.
  const isPredictable =
    last !== undefined && (successorsOf(state, service, last).length > 0 || plan.nodes.length === 1);
  const objection = isPredictable ? outageWithout(round, service, last) : undefined;
  if (objection !== undefined) return objection;
  const starts = copies.flatMap(({ start }) => start ?? []);
  // A service that runs on one node may have moved since the plan was made.
  const planned = service.isCloned ? plan.nodes : restartOrder(state, service);
  const nodes = copies.filter(({ node, isActive }) => isActive && planned.includes(node)).map(({ node }) => node);
  const request = { at: present.now, calls: callsOf(cib.status, service.servers, planned), nodes, starts, attempts: 0 };
  const known = problemsOf(state, [...new Set([...service.servers, ...primitives])]).map(({ key }) => key);
  return { ...done, memory: { known, roll: { restarted: {}, request } } };
}

/** Precedes a change of the definition, because the policy engine acts on that immediately. Records the problems of `primitives`. */
export const preparingRoll = (plan: RollPlan, primitives: readonly string[]): ServiceAction => ({
  text: `checking ${plan.endpoints.name}`,
  timeoutMs: plan.timeoutMs,
  decide: (round) => prepare(round, plan, primitives),
});

export const rolling = (plan: RollPlan): ServiceAction => ({
  text: `preparing to restart ${plan.endpoints.name}`,
  timeoutMs: instanceTimeoutMs(plan),
  decide: (round) => {
    const { roll } = round.memory;
    if (roll?.request !== undefined) {
      // The request expires, and the driver may have held it back for the run of a job.
      const request = roll.request.attempts === 0 ? { ...roll.request, at: round.present.now } : roll.request;
      return new RollWatcher(plan, round, roll, request).decide();
    }
    const decision = prepare(round, plan);
    return decision !== undefined && 'isDone' in decision ? { ...decision, isDone: false } : decision;
  },
});

/** Withdraws the request, so that no further instance is restarted for it. */
export const withoutRollRequest = (name: string): ((cib: Cib) => Cib) =>
  editing((draft) => draft.find(name) && endRestarts(draft, [name]));

/** Waits while the policy engine returns the instances to the previous settings. */
export const rollingBack = (plan: RollPlan): ServiceAction => ({
  text: `restarting ${plan.endpoints.name}`,
  timeoutMs: plan.nodes.length * instanceTimeoutMs(plan),
  decide: (round) => {
    const { name, ids } = serviceNamed(round.cib.configuration, plan.endpoints.name);
    if (!isSettled(round, ids) || round.lasted('idle') < noticeMs) return undefined;
    const roll = reportRolls(round.state).find(({ resource }) => resource === name);
    if (roll === undefined) return done;
    const cause = roll.stall === undefined ? '' : `: ${roll.stall.text}`;
    return {
      ...done,
      warnings: [`${name} has yet to return to its previous settings on ${roll.outdated.join(', ')}${cause}`],
    };
  },
});

/** One decision while a roll is in progress. */
class RollWatcher {
  readonly #plan: RollPlan;
  readonly #round: ServiceRound;
  readonly #roll: Roll;
  readonly #request: RollRequest;
  readonly #service: ServiceParts;
  readonly #copies: readonly Copy[];

  constructor(plan: RollPlan, round: ServiceRound, roll: Roll, request: RollRequest) {
    this.#plan = plan;
    this.#round = round;
    this.#roll = roll;
    this.#request = request;
    this.#service = serviceNamed(round.cib.configuration, plan.endpoints.name);
    this.#copies = copiesOf(round.state, this.#service);
  }

  decide(): ServiceDecision {
    const { name, isCloned } = this.#service;
    const { current, restarted } = this.#roll;
    // The cluster drops the request of a roll that has stalled, so only the CIB with the request still shows why.
    const requested = stateOf(this.#requested, this.#round.present);
    const report = reportRolls(requested).find(({ resource }) => resource === name);
    const outdated = isCloned
      ? (report?.outdated ?? [])
      : awaitingRestart(requested, this.#service).filter((node) => this.#isAvailable(node));
    const [next] = [...this.#candidates.filter((node) => !outdated.includes(node)), ...outdated].filter(
      (node) => !(node in restarted),
    );
    if (this.#request.attempts === 0) return this.#ask(next);
    const failure = this.#failure(report);
    if (failure !== undefined) return failure;
    const copy = this.#copies.find(({ node }) => node === current?.node);
    if (isCloned && copy?.isAvailable === false) return wentOffline(name, copy.node);
    if (next === undefined) return { ...done, cib: withoutRollRequest(name)(this.#round.cib) };
    if (copy === undefined || ((!isCloned || outdated.includes(copy.node)) && copy.node !== next))
      return this.#turnTo(next);
    const hasStarted = copy.start === undefined ? copy.isServing : !this.#request.starts.includes(copy.start);
    const isOutdated = outdated.includes(copy.node);
    if (isOutdated || !hasStarted || !copy.isAvailable) return this.#awaitRestart(copy, isOutdated, report);
    return this.#verify(copy);
  }

  /** The planned nodes that can run an instance. A service that runs on one node is followed through a failover. */
  get #candidates(): readonly string[] {
    const { nodes } = this.#plan;
    if (this.#service.isCloned) return nodes.filter((node) => this.#isAvailable(node));
    const { restarted, current } = this.#roll;
    if (Object.keys(restarted).length > 0) return [];
    return [
      this.#copies.find(({ isActive, isAvailable }) => isActive && isAvailable)?.node ??
        current?.node ??
        nodes.slice(0, 1),
    ].flat();
  }

  get #requested(): Cib {
    const { cib, procedure } = this.#round;
    const { name, servers, isCloned } = this.#service;
    const { nodes: planned, minUptimeMs } = this.#plan;
    const { at, calls, nodes } = this.#request;
    // Records have whole seconds.
    const uptimeSeconds = minUptimeMs === 0 ? 0 : Math.ceil(minUptimeMs / 1000) + 1;
    const request = { calls, nodes, uptimeSeconds, isForced: isForced(procedure), isSole: planned.length === 1 };
    const facts = { now: at, timeoutMs: attemptsMax * planned.length * instanceTimeoutMs(this.#plan) };
    return editing((draft) => requestRestart(draft, isCloned ? [name] : servers, request, facts))(cib);
  }

  #isAvailable(node: string): boolean {
    return this.#copies.some((one) => one.node === node && one.isAvailable);
  }

  #ask(node: string | undefined): ServiceDecision {
    const request = { ...this.#request, attempts: this.#request.attempts + 1 };
    return { ...this.#turnTo(node, { request }), cib: this.#requested };
  }

  #turnTo(node: string | undefined, changes: Partial<Roll> = {}) {
    const { current: previous, ...rest } = this.#roll;
    // The log of an instance is read from the request on, because the policy engine may be ahead of this step.
    const current = node === undefined ? {} : { current: { node, at: this.#request.at } };
    const shown = node ?? previous?.node;
    const text = `restarting ${this.#service.name}${shown === undefined ? '' : ` on ${shown}`}`;
    return { isDone: false, text, memory: { roll: { ...rest, ...current, ...changes } } };
  }

  /** A release may also fail some time after its start, or on the last node, which no restart follows. */
  #failure(report: RollReport | undefined): Failure | undefined {
    const { known = [] } = this.#round.memory;
    const { restarted } = this.#roll;
    const failed = this.#copies.find(
      ({ node, failures, isAvailable, isServing }) =>
        isAvailable &&
        (!this.#service.isCloned || this.#plan.nodes.length > 1 || this.#plan.nodes.includes(node)) &&
        (failures.some((one) => !known.includes(one)) || (node in restarted && !isServing)),
    );
    const { stall } = report ?? {};
    const node = failed?.node ?? (stall?.reason === 'failed' ? stall.node : undefined);
    if (node !== undefined) return failureOn(this.#round, this.#service, node, known);
    if (stall === undefined) return undefined;
    return stall.reason === 'unreachable'
      ? { node: stall.node, cause: stall.text }
      : { code: 'refused', cause: stall.text };
  }

  #awaitRestart(
    { node, isActive, isServing }: Copy,
    isOutdated: boolean,
    report: RollReport | undefined,
  ): ServiceDecision {
    const [round, service] = [this.#round, this.#service];
    const isWarmingUp = isActive && !isServing && !isOutdated;
    if (isWarmingUp || !isSettled(round, service.ids) || round.lasted('idle') <= idleMs) return undefined;
    if (awaitsNeededService(round, service.name)) return undefined;
    needRestartable(round.state, service);
    if (report?.state === 'lastInstance') return isLastInstance(service.name, report.outdated[0] ?? node);
    if (this.#request.attempts >= attemptsMax) return wasNotRestarted(service.name, node);
    // If no instance is running, the cluster drops the request before it has cleared their failures.
    const down = this.#copies.filter((one) => one.isAvailable && one.hasFailed && !one.isActive);
    return down.length > 0 && round.reply?.isCleaned !== true ? cleaningUp(service, down) : this.#ask(node);
  }

  #verify({ node, isServing, start = '' }: Copy): ServiceDecision {
    const [round, service] = [this.#round, this.#service];
    if (!isServing) return failureOn(round, service, node, round.memory.known);
    if (hasActionsOn(round, service, node)) return undefined;
    const isStable = round.lasted('serving') >= this.#plan.minUptimeMs;
    const verdict = awaitVerdict(round, service.name, node);
    if (verdict !== true || !isStable) return verdict === true ? undefined : verdict;
    const restarted = { ...this.#roll.restarted, [node]: start };
    return this.#turnTo(undefined, { restarted, request: { ...this.#request, attempts: 1 } });
  }
}
