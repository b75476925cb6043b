/**
 * Restarts a service where it runs, and verifies it. This serves everything that the policy engine does not roll: a service that runs
 * on one node at a time, a single instance, an ordinary clone, and the deploy of a hot standby that the client probes do not judge.
 */
import { pendingOperations, type ServiceParts } from '@systole/cib';
import { defined } from '@systole/kernel';
import { banUnreachable } from '@systole/language/edits/placement';
import { restartInstance, restartResources } from '@systole/language/edits/restart';
import { observedRows } from '@systole/pe';
import type { Failure } from '@systole/procedures/driven-record';
import { done, editing, isSettled } from '@systole/procedures/driven-steps';
import { serviceNamed } from '../parts.ts';
import { awaitVerdict, verifyInstance } from './clients.ts';
import { type Copy, copiesOf } from './copies.ts';
import type { Restart, Roll, ServiceAction, ServiceDecision, ServiceRound } from './memory.ts';
import { needRestartable, restartOrder } from './restart-order.ts';
import {
  awaitsNeededService,
  cleaningUp,
  failureOn,
  hasActionsOn,
  idleMs,
  outageWithout,
  type RollPlan,
  wasNotRestarted,
  wentOffline,
  withoutDeployBans,
} from './restart-plan.ts';

export const restarting = (plan: RollPlan): ServiceAction => ({
  text: `preparing to restart ${plan.endpoints.name}`,
  timeoutMs: plan.timeoutMs + plan.minUptimeMs,
  decide: (round) => new RestartInPlace(plan, round).decide(),
});

/** One decision of a restart. */
class RestartInPlace {
  readonly #plan: RollPlan;
  readonly #round: ServiceRound;
  readonly #roll: Roll;
  readonly #service: ServiceParts;
  readonly #copies: readonly Copy[];

  constructor(plan: RollPlan, round: ServiceRound) {
    this.#plan = plan;
    this.#round = round;
    this.#roll = round.memory.roll ?? { restarted: {} };
    this.#service = serviceNamed(round.cib.configuration, plan.endpoints.name);
    this.#copies = copiesOf(round.state, this.#service);
  }

  decide(): ServiceDecision {
    const { current, failure } = this.#roll;
    if (failure !== undefined) return failure;
    // The restart of an earlier command may also still be in progress.
    if (this.#isStopping) return undefined;
    if (current === undefined || !('phase' in current)) return this.#regression ?? this.#next();
    if (current.phase === 'stopping') return this.#stopped(current);
    if (current.phase === 'starting') return this.#awaitStart(current);
    if (this.#isCleaned) return this.#continue({ ...current, phase: 'starting', wasCleaned: true });
    return cleaningUp(
      this.#service,
      this.#copiesOn(current.node).filter(({ hasFailed }) => hasFailed),
    );
  }

  #next(): ServiceDecision {
    const { restarted } = this.#roll;
    if (!this.#service.isCloned) return Object.keys(restarted).length > 0 ? this.#finish() : this.#begin(undefined);
    const order = restartOrder(this.#round.state, this.#service);
    const node = order.find((one) => this.#plan.nodes.includes(one) && !(one in restarted));
    return node === undefined ? this.#finish() : this.#begin(node);
  }

  #begin(node: string | undefined): ServiceDecision {
    const { cib, state, present } = this.#round;
    const { name, servers } = this.#service;
    if (awaitsNeededService(this.#round, name)) return undefined;
    needRestartable(state, this.#service);
    const objection = node === undefined ? undefined : outageWithout(this.#round, this.#service, node);
    if (objection !== undefined) return objection;
    const mine = this.#copiesOn(node);
    const facts = { now: present.now, timeoutMs: this.#plan.timeoutMs, resources: observedRows(state) };
    const restart = editing((draft) =>
      node === undefined
        ? restartResources(draft, servers, facts)
        : restartInstance(draft, name, node, 'Started', facts),
    );
    const allowed = withoutDeployBans(cib, name, [node ?? []].flat());
    const starts = mine.flatMap(({ start }) => start ?? []);
    const known = mine.flatMap(({ failures }) => failures);
    const wasServing = mine.some(({ isServing }) => isServing);
    return {
      ...this.#continue({ ...defined({ node }), at: present.now, phase: 'stopping', starts, known, wasServing }),
      cib: mine.some(({ isActive }) => isActive) ? restart(allowed) : allowed,
    };
  }

  /** The failures of a broken copy belong to the code that is being replaced, and would delay its start. */
  #stopped(current: Restart): ServiceDecision {
    if (current.wasServing) return this.#continue({ ...current, phase: 'starting' });
    const mine = this.#copiesOn(current.node);
    const known = mine.flatMap(({ failures }) => failures);
    const isDown = known.length > 0 && mine.every(({ isActive }) => !isActive);
    return this.#continue({ ...current, known, phase: isDown ? 'cleaning' : 'starting' });
  }

  #awaitStart(current: Restart): ServiceDecision {
    const { node, known, starts, wasCleaned } = current;
    const [round, service] = [this.#round, this.#service];
    const mine = this.#copiesOn(node);
    const failed = mine.find(({ failures }) => failures.some((one) => !known.includes(one)));
    if (failed !== undefined) return failureOn(round, service, failed.node, known);
    if (node !== undefined && mine[0]?.isAvailable !== true) return wentOffline(service.name, node);
    // The cleanup may have erased the record of a retry that began at the same time.
    const started = mine.find(({ start, isServing }) =>
      start === undefined ? wasCleaned === true && isServing : !starts.includes(start),
    );
    if (started === undefined) {
      const isWarmingUp = mine.some(({ isActive, isServing }) => isActive && !isServing);
      if (isWarmingUp || !isSettled(round, service.ids) || round.lasted('idle') <= idleMs) return undefined;
      // A needed service may have gone down since the stop.
      if (awaitsNeededService(round, service.name)) return undefined;
      needRestartable(round.state, service);
      return wasNotRestarted(service.name, node);
    }
    if (!started.isServing) return failureOn(round, service, started.node, known);
    if (hasActionsOn(round, service, started.node)) return undefined;
    const isStable = round.lasted('serving') >= this.#plan.minUptimeMs;
    // Only a check shows that the service has opened its port.
    if (!isStable && this.#plan.endpoints.ports.length === 0) return undefined;
    const verified = node === undefined || this.#verify(node);
    if (verified !== true || !isStable) return verified === true ? undefined : verified;
    const restarted = { ...this.#roll.restarted, [started.node]: started.start ?? '' };
    return { ...this.#continue(current), memory: { roll: { restarted } } };
  }

  /** Without a verdict, the address could fail over to an unreachable instance. It is therefore banned, unless it is the last one. */
  #verify(node: string): ServiceDecision | true {
    const { name } = this.#service;
    if (this.#plan.method === 'probes') return awaitVerdict(this.#round, name, node);
    const found = verifyInstance(this.#round, this.#plan.endpoints, node);
    const hasPeer = this.#copies.some((one) => one.isServing && one.node !== node);
    // A test that could not be made says nothing about the instance, and names no node.
    if (typeof found !== 'object' || !('cause' in found) || found.node === undefined || !hasPeer) return found;
    const cause = `${found.cause}\n${name} is being stopped on ${node}, so that its address cannot move there.`;
    return {
      isDone: false,
      cib: editing((draft) => banUnreachable(draft, name, node))(this.#round.cib),
      text: `stopping ${name} on ${node}`,
      memory: { roll: { ...this.#roll, failure: { ...found, cause } } },
    };
  }

  /** A copy that had recovered from an earlier deploy by itself still has that deploy's failures. */
  #finish(): ServiceDecision {
    const restarted = this.#copies.filter(({ node }) => node in this.#roll.restarted);
    if (this.#isCleaned) {
      const isChecked = restarted.every(({ isServing, hasFailed }) => isServing && !hasFailed);
      return isChecked || this.#round.lasted('cleaned') > idleMs ? done : undefined;
    }
    const stale = restarted.filter(({ hasFailed }) => hasFailed);
    return stale.length === 0 ? done : cleaningUp(this.#service, stale);
  }

  /** A release may also fail some time after its start. A node that has left says nothing about it. */
  get #regression(): Failure | undefined {
    // Nothing is known about a copy between its cleanup and its next check.
    if (this.#isCleaned) return undefined;
    const { restarted } = this.#roll;
    const changed = this.#copies.find(
      ({ node, start, isServing, isAvailable }) =>
        node in restarted && isAvailable && (!isServing || (start !== undefined && start !== restarted[node])),
    );
    return changed && failureOn(this.#round, this.#service, changed.node);
  }

  get #isCleaned(): boolean {
    return this.#round.reply?.isCleaned === true;
  }

  #continue(current: Restart) {
    const text = `restarting ${this.#service.name}${current.node === undefined ? '' : ` on ${current.node}`}`;
    return { isDone: false, text, memory: { roll: { ...this.#roll, current } } };
  }

  #copiesOn(node: string | undefined): readonly Copy[] {
    return this.#copies.filter((one) => (node ?? one.node) === one.node);
  }

  get #isStopping(): boolean {
    return pendingOperations(this.#round.cib.configuration).some(
      ({ kind, resources }) => kind === 'restart' && resources.some((id) => this.#service.ids.includes(id)),
    );
  }
}
