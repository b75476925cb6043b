/**
 * Restarts a service, and verifies each instance before it touches the next. A restart is an operation that the cluster finishes
 * by itself, and the policy engine moves the address before an instance stops.
 */
import { type Cib, pendingOperations, resourceIdOf, type ServiceParts, unreachableNodes } from '@systole/cib';
import { defined, sh } from '@systole/kernel';
import { banId, banUnreachable } from '@systole/language/edits/placement';
import { restartInstance, restartResources } from '@systole/language/edits/restart';
import { observedRows, startBlockers } from '@systole/pe';
import { type Failure, isForced } from '@systole/procedures/driven-record';
import { done, editing, isSettled } from '@systole/procedures/driven-steps';
import { stateOf } from '@systole/procedures/services';
import { serviceNamed } from '../parts.ts';
import { type Endpoints, verifyInstance } from './clients.ts';
import { type Copy, copiesOf, holdersOf, problemsOf } from './copies.ts';
import type { Restart, Roll, ServiceAction, ServiceDecision, ServiceMemory, ServiceRound } from './memory.ts';
import { needRestartable, restartOrder } from './restart-order.ts';

export interface RollPlan {
  readonly endpoints: Endpoints;
  readonly nodes: readonly string[];
  /** How long a restarted copy must keep passing its check before it counts as working. */
  readonly minUptimeMs: number;
  /** For one stop and one start. */
  readonly timeoutMs: number;
}

/** How long the cluster may seem to ignore a restart. */
const idleMs = 5000;

/** `slot` is the part of the memory that has its progress. `nodesIn` can limit the plan by what earlier steps have done. */
export function rolling(
  plan: RollPlan,
  slot: 'roll' | 'rollBack' = 'roll',
  nodesIn: (memory: ServiceMemory) => readonly string[] = () => plan.nodes,
): ServiceAction {
  return {
    text: `preparing to restart ${plan.endpoints.name}`,
    timeoutMs: plan.timeoutMs + plan.minUptimeMs,
    decide: (round) => new Rollout({ ...plan, nodes: nodesIn(round.memory) }, slot, round).decide(),
  };
}

/** One decision of a roll. */
class Rollout {
  readonly #plan: RollPlan;
  readonly #slot: 'roll' | 'rollBack';
  readonly #round: ServiceRound;
  readonly #roll: Roll;
  readonly #service: ServiceParts;
  readonly #copies: readonly Copy[];

  constructor(plan: RollPlan, slot: 'roll' | 'rollBack', round: ServiceRound) {
    this.#plan = plan;
    this.#slot = slot;
    this.#round = round;
    this.#roll = round.memory[slot] ?? { begun: [], restarted: {} };
    this.#service = serviceNamed(round.cib.configuration, plan.endpoints.name);
    this.#copies = copiesOf(round.state, this.#service);
  }

  decide(): ServiceDecision {
    const { current, failure, awaitsFencing } = this.#roll;
    if (failure !== undefined) return failure;
    if (awaitsFencing === true) return this.#lostNodes.length > 0 ? undefined : this.#awaitFencing(false);
    // The restart of an earlier command may also still be in progress.
    if (this.#isStopping) return undefined;
    if (current === undefined) return this.#regression ?? this.#next();
    if (current.phase === 'stopping') return this.#stopped(current);
    return current.phase === 'cleaning' ? this.#clean(current) : this.#awaitStart(current);
  }

  /** The order is decided again before each node, because the address may have moved. */
  #next(): ServiceDecision {
    const { state } = this.#round;
    const { restarted } = this.#roll;
    if (!this.#service.isCloned) return Object.keys(restarted).length > 0 ? this.#finish() : this.#begin(undefined);
    const skipped = this.#isDeploy ? [] : this.#banned;
    const node = restartOrder(state, this.#service).find(
      (one) => this.#plan.nodes.includes(one) && !(one in restarted) && !skipped.includes(one),
    );
    return node === undefined ? this.#finish() : this.#begin(node);
  }

  #begin(node: string | undefined): ServiceDecision {
    const { cib, state, present } = this.#round;
    const { name, servers } = this.#service;
    if (this.#awaitsNeededService) return undefined;
    needRestartable(state, this.#service);
    const mine = this.#copiesOn(node);
    const facts = { now: present.now, timeoutMs: this.#plan.timeoutMs, resources: observedRows(state) };
    const restart = editing((draft) =>
      node === undefined
        ? restartResources(draft, servers, facts)
        : restartInstance(draft, name, node, 'Started', facts),
    );
    const isBanned = node !== undefined && this.#banned.includes(node);
    const allowed = isBanned ? editing((draft) => draft.remove([banId(name, node)]))(cib) : cib;
    const after = mine.some(({ isActive }) => isActive) ? restart(allowed) : allowed;
    const wasServing = mine.some(({ isServing }) => isServing);
    const objection = node !== undefined && wasServing ? this.#outageWithout(node, after) : undefined;
    if (objection !== undefined)
      return 'cause' in objection && this.#lostNodes.length > 0 ? this.#awaitFencing(true) : objection;
    const starts = mine.flatMap(({ start }) => start ?? []);
    const known = mine.flatMap(({ failures }) => failures);
    const current: Restart = { ...defined({ node }), at: present.now, phase: 'stopping', starts, known, wasServing };
    const begun = [this.#roll.begun, node ?? []].flat();
    return {
      isDone: false,
      cib: after,
      text: this.#textOf(current),
      memory: { [this.#slot]: { ...this.#roll, begun, current } },
    };
  }

  /** Undefined if the service stays available while this node's instance restarts. */
  #outageWithout(node: string, after: Cib): ServiceDecision {
    const { state, present, procedure, reply } = this.#round;
    if (isForced(procedure)) return undefined;
    const { name, followers } = this.#service;
    const refusal = (reason: string): Failure => ({
      code: 'refused',
      cause: `restarting ${name} on ${node} would interrupt it, because ${reason}. To accept the outage, use --force`,
    });
    const others = this.#copies.filter((one) => one.isServing && one.node !== node).map((one) => one.node);
    if (others.length === 0) return refusal('no other node has a healthy instance');
    const current = holdersOf(state, this.#service);
    if (!current.includes(node)) return undefined;
    if (reply?.settled === undefined) return { request: { type: 'settle', cib: after } };
    const holders = holdersOf(stateOf(reply.settled, present), this.#service);
    if (holders.length >= current.length && !holders.includes(node)) return undefined;
    return refusal(
      `its address cannot move to ${others.join(' or ')} (see: ${sh`systole resource constraints ${followers[0] ?? name}`})`,
    );
  }

  /** A lost node can hold up the move of the address. The commit at the end of the wait discards the outdated prediction. */
  #awaitFencing(awaitsFencing: boolean): ServiceDecision {
    const text = awaitsFencing
      ? `waiting for ${this.#lostNodes.join(', ')} to be fenced`
      : `preparing to restart ${this.#service.name}`;
    return { isDone: false, text, memory: { [this.#slot]: { ...this.#roll, awaitsFencing } } };
  }

  /** A needed service is down, but the cluster may be about to start it. */
  get #awaitsNeededService(): boolean {
    const { state, remaining, lasted } = this.#round;
    if (startBlockers(state, this.#service.name).length === 0) return false;
    return remaining?.length !== 0 || lasted('blocked') <= idleMs;
  }

  /** Whether the cluster still has work for the servers on a node, such as their first monitor after a start. */
  #hasActionsOn(node: string): boolean {
    const { remaining = [] } = this.#round;
    return remaining.some(
      (one) => one.node === node && this.#service.servers.includes(resourceIdOf(one.resource ?? '')),
    );
  }

  get #lostNodes(): readonly string[] {
    return this.#round.state.nodes.filter(({ isUnclean }) => isUnclean).map(({ name }) => name);
  }

  /** The failures of a broken copy belong to an earlier release, and would delay its start. */
  #stopped(current: Restart): ServiceDecision {
    if (current.wasServing) return this.#continue({ ...current, phase: 'starting' });
    const mine = this.#copiesOn(current.node);
    const known = mine.flatMap(({ failures }) => failures);
    const isDown = known.length > 0 && mine.every(({ isActive }) => !isActive);
    return this.#continue({ ...current, known, phase: isDown ? 'cleaning' : 'starting' });
  }

  #clean(current: Restart): ServiceDecision {
    if (this.#isCleaned) return this.#continue({ ...current, phase: 'starting', wasCleaned: true });
    return this.#cleanUp(this.#copiesOn(current.node).filter(({ hasFailed }) => hasFailed));
  }

  #awaitStart(current: Restart): ServiceDecision {
    const { node, known, starts, wasCleaned } = current;
    const round = this.#round;
    const { name, ids } = this.#service;
    const { endpoints, minUptimeMs } = this.#plan;
    const mine = this.#copiesOn(node);
    const failed = mine.find(({ failures }) => failures.some((one) => !known.includes(one)));
    if (failed !== undefined) return this.#failureOn(failed.node, known);
    if (node !== undefined && mine[0]?.isAvailable !== true)
      return { cause: `${node} went offline or into standby while ${name} was restarting there` };
    // The cleanup may have erased the record of a retry that began at the same time.
    const started = mine.find(({ start, isServing }) =>
      start === undefined ? wasCleaned === true && isServing : !starts.includes(start),
    );
    if (started === undefined) {
      const isWarmingUp = mine.some(({ isActive, isServing }) => isActive && !isServing);
      if (isWarmingUp || !isSettled(round, ids) || round.lasted('idle') <= idleMs) return undefined;
      // A needed service may have gone down since the stop.
      if (this.#awaitsNeededService) return undefined;
      needRestartable(round.state, this.#service);
      const where = node === undefined ? '' : ` on ${node}`;
      return { cause: `the cluster did not restart ${name}${where}; see: ${sh`systole explain ${name}`}` };
    }
    if (!started.isServing) return this.#failureOn(started.node, known);
    if (this.#hasActionsOn(started.node)) return undefined;
    const isStable = round.lasted('serving') >= minUptimeMs;
    // Only a check shows that the service has opened its port.
    if (!isStable && endpoints.ports.length === 0) return undefined;
    const verified = node === undefined || verifyInstance(round, endpoints, node);
    if (verified !== true) return verified && 'cause' in verified ? this.#unreachable(current, verified) : verified;
    if (!isStable) return undefined;
    const { begun, restarted } = this.#roll;
    const roll: Roll = { begun, restarted: { ...restarted, [started.node]: started.start ?? '' } };
    return { isDone: false, text: this.#textOf(current), memory: { [this.#slot]: roll } };
  }

  /**
   * An unreachable instance passes its health check, so the address could fail over to it. Neither a deploy nor a rollback can
   * restore the previous files, so they ban the instance, unless that is the last one.
   */
  #unreachable(current: Restart, found: Failure): ServiceDecision {
    const { node } = current;
    const { name } = this.#service;
    const hasPeer = this.#copies.some((one) => one.isServing && one.node !== node);
    const isRollback = this.#slot === 'rollBack';
    if (node === undefined || !(this.#isDeploy || isRollback) || !hasPeer) return found;
    const failure = {
      ...found,
      cause: `${found.cause}\n${name} is being stopped on ${node}, so that its address cannot move there.`,
    };
    const { begun, restarted } = this.#roll;
    return {
      isDone: false,
      cib: editing((draft) => banUnreachable(draft, name, node))(this.#round.cib),
      text: `stopping ${name} on ${node}`,
      // A rollback continues with the other instances.
      ...(isRollback
        ? { memory: { rollBack: { begun, restarted } }, warnings: [failure.cause] }
        : { memory: { roll: { ...this.#roll, failure } } }),
    };
  }

  /** A copy that had recovered from an earlier release by itself still has that release's failures. */
  #finish(): ServiceDecision {
    const restarted = this.#copies.filter(({ node }) => node in this.#roll.restarted);
    if (this.#isCleaned) {
      const isChecked = restarted.every(({ isServing, hasFailed }) => isServing && !hasFailed);
      return isChecked || this.#round.lasted('cleaned') > idleMs ? done : undefined;
    }
    const stale = restarted.filter(({ hasFailed }) => hasFailed);
    return stale.length === 0 ? done : this.#cleanUp(stale);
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
    return changed && this.#failureOn(changed.node, []);
  }

  #failureOn(node: string, known: readonly string[]): Failure {
    const { name, servers } = this.#service;
    const problem = problemsOf(this.#round.state, servers).findLast(
      (one) => one.node === node && !known.includes(one.key),
    );
    return { node, cause: `${name} failed on ${node} after its restart${problem ? `: ${problem.reason}` : ''}` };
  }

  #cleanUp(copies: readonly Copy[]): ServiceDecision {
    const targets = copies.flatMap(({ node }) => this.#service.servers.map((resource) => ({ resource, node })));
    return { request: { type: 'cleanUp', targets } };
  }

  get #isDeploy(): boolean {
    return this.#round.procedure.kind === 'deploy';
  }

  /** The nodes on which an earlier deploy has failed. Only another deploy tries them again. */
  get #banned(): readonly string[] {
    return unreachableNodes(this.#round.cib.configuration, this.#service.name);
  }

  get #isCleaned(): boolean {
    return this.#round.reply?.isCleaned === true;
  }

  #continue(current: Restart): ServiceDecision {
    return { isDone: false, text: this.#textOf(current), memory: { [this.#slot]: { ...this.#roll, current } } };
  }

  #textOf({ node }: Restart): string {
    return `restarting ${this.#service.name}${node === undefined ? '' : ` on ${node}`}`;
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
