/**
 * `service deploy`: restarts a service so that it runs the release that is installed. A clone is restarted one node at a time,
 * the node with its address last. Each restart is an operation that the cluster finishes by itself, and the policy engine moves
 * the address before an instance stops, so a command that is killed leaves nothing to clean up.
 */
import { type Cib, diff, pendingOperations, resourceIdOf, type ServiceParts } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { noNode } from '@systole/language/edits/operation';
import { restartInstance, restartResources } from '@systole/language/edits/restart';
import { call, type Observation, type Steps } from './host.ts';
import { type Copy, copiesOf, holdersOf } from './service-copies.ts';
import { operationTimeouts, serviceNamed } from './service-parts.ts';
import { stateOf } from './services.ts';
import { refused, retrying, type Run } from './run.ts';
import { stateIn, waitForTurn } from './take-out.ts';

interface DeployRequest {
  readonly name: string;
  /** Restarts only this node's instance of a clone. */
  readonly node?: string | undefined;
  /** How long a restarted copy must keep passing its check before it counts as working. */
  readonly minUptimeMs: number;
}

/** The details of a failed deploy's error. */
export interface DeployFailure {
  /** The node on which the release has failed. */
  readonly node?: string;
  readonly restarted: readonly string[];
}

/** For scheduling and probes, in addition to the service's own timeouts. */
const marginMs = 30_000;
/** How long an idle cluster may seem to ignore a restart. */
const idleMs = 5000;
/** The turn is renewed this often, and `supervise.ts` releases it soon after the renewals end. */
const renewMs = 10_000;
const pollMs = 200;

/** The nodes to restart, in order: those where the service is broken, the standbys, and those with its address. */
export function planDeploy(seen: Observation, { name, node }: DeployRequest): readonly string[] {
  const service = serviceNamed(seen.cib.configuration, name);
  const state = stateIn(seen);
  const rows = seen.status.resources.filter(({ id }) => service.servers.includes(resourceIdOf(id)));
  if (rows.length === 0)
    throw refused(`${name} has no server to restart; use: ${sh`systole resource restart ${name}`}`);
  if (state.instancesByConfigId.get(name)?.some((one) => one.kind === 'clone' && one.isPromotable) === true)
    throw refused(
      `${name} has a primary and replicas; update one node at a time with: systole node reboot --run COMMAND`,
    );
  if (rows.some(({ managed }) => !managed))
    throw refused(`${name} is unmanaged, blocked or in maintenance; see systole status`);
  if (rows.some(({ flags }) => flags.includes('disabled')))
    throw refused(`${name} is stopped; start it with: ${sh`systole resource start ${name}`}`);
  const names = seen.status.nodes.map((row) => row.name);
  if (node !== undefined && !names.includes(node)) throw noNode(node, names);
  if (node !== undefined && !service.isCloned)
    throw refused(`${name} runs on one node at a time, so --node does not apply`);
  const holders = holdersOf(state, service);
  const rank = (copy: Copy): number =>
    (copy.isServing && !copy.hasFailed ? 1 : 0) + (holders.includes(copy.node) ? 2 : 0);
  const all = copiesOf(state, service).filter((copy) => copy.isActive || (copy.hasFailed && copy.isAvailable));
  const copies =
    service.isCloned || all.every(({ isActive }) => !isActive) ? all : all.filter(({ isActive }) => isActive);
  const order = copies.toSorted((a, b) => rank(a) - rank(b) || (a.node < b.node ? -1 : 1)).map((copy) => copy.node);
  if (order.length === 0) throw refused(`${name} is not running; to find out why: ${sh`systole explain ${name}`}`);
  return order.filter((one) => (node ?? one) === one);
}

/** Returns the nodes that run the new release. @throws SystoleError with a `DeployFailure` in its details. */
export function* deploy(run: Run, request: DeployRequest): Steps<readonly string[]> {
  const command = sh`service deploy ${request.name}`;
  const first = yield* run.observe();
  planDeploy(first, request);
  // A claim of the same kind on the same node would take over the deploy of another service.
  const isOther = ({ cib: { status } }: Observation): boolean =>
    status.procedure?.kind === 'deploy' && status.procedure.command !== command;
  if (isOther(first)) yield* call('progress', 'waiting for the deploy of another service');
  yield* run.until('the deploy of another service', (seen) => !isOther(seen));
  yield* waitForTurn(run, { kind: 'deploy', node: first.status.node, command });
  return yield* run.thenRelease(new Rollout(run, request, first.cib).steps());
}

class Rollout {
  readonly #run: Run;
  readonly #request: DeployRequest;
  readonly #service: ServiceParts;
  readonly #timeoutMs: number;
  /** The restarted nodes, each with the start that it must keep. */
  readonly #restarted = new Map<string, string | undefined>();
  #renewAt = 0;

  constructor(run: Run, request: DeployRequest, { configuration }: Cib) {
    const { startMs, stopMs } = operationTimeouts(configuration, request.name);
    this.#run = run;
    this.#request = request;
    this.#service = serviceNamed(configuration, request.name);
    this.#timeoutMs = startMs + stopMs + marginMs;
  }

  *steps(): Steps<readonly string[]> {
    try {
      // A restart of a command that was killed may still be in progress.
      const seen = yield* this.#until('an earlier restart to end', (one) => !this.#isStopping(one));
      if (this.#service.isCloned) yield* this.#rollOut(planDeploy(seen, this.#request));
      else yield* this.#restart(undefined);
      yield* this.#clearFailures();
      return [...this.#restarted.keys()];
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      const details = { ...error.details, restarted: [...this.#restarted.keys()] } satisfies DeployFailure;
      throw new SystoleError(error.code, error.message, { details });
    }
  }

  /** The order is decided again before each node, because the address may have moved. */
  *#rollOut(nodes: readonly string[]): Steps {
    for (;;) {
      const left = planDeploy(yield* this.#run.observe(), this.#request).filter((one) => !this.#restarted.has(one));
      const node = left.find((one) => nodes.includes(one));
      if (node === undefined) return;
      yield* this.#restart(node);
    }
  }

  /** Restarts the instance on a node or, without one, the service's only copy. */
  *#restart(node: string | undefined): Steps {
    const { name, servers } = this.#service;
    const where = node === undefined ? '' : ` on ${node}`;
    const mine = (seen: Observation): readonly Copy[] =>
      this.#copies(seen).filter((one) => (node ?? one.node) === one.node);
    yield* this.#run.step(`restarting ${name}${where}`);
    const before = yield* retrying(() => this.#beginRestart(node));
    const stopped = yield* this.#until(`${name} to stop${where}`, (seen) => !this.#isStopping(seen));
    const isHealthy = mine(before).some(({ isServing }) => isServing);
    // The failures of a broken copy belong to an earlier release, and would delay its start.
    const known = new Set(mine(isHealthy ? before : stopped).flatMap(({ failures }) => failures));
    const isDown = !isHealthy && known.size > 0 && mine(stopped).every(({ isActive }) => !isActive);
    if (isDown) for (const resource of servers) yield* retrying(() => call('cleanUp', resource, node));

    const starts = new Set(mine(before).map(({ start }) => start));
    let [idleSince, upSince] = [Infinity, Infinity];
    yield* this.#until(`${name} to start${where}`, (seen) => {
      const copies = mine(seen);
      const failed = copies.find(({ failures }) => failures.some((one) => !known.has(one)));
      // The cleanup may have erased the record of a retry that began at the same time.
      const started = copies.find(({ start, isServing }) =>
        start === undefined ? isDown && isServing : !starts.has(start),
      );
      if (failed !== undefined || started?.isServing === false) throw this.#failure(failed?.node ?? started?.node);
      if (node !== undefined && copies[0]?.isAvailable !== true)
        throw new SystoleError('failed', `${node} went offline or into standby during the deploy`);
      const isWarmingUp = copies.some(({ isActive, isServing }) => isActive && !isServing);
      idleSince = seen.isIdle && started === undefined && !isWarmingUp ? Math.min(idleSince, seen.now) : Infinity;
      if (seen.now - idleSince > idleMs)
        throw new SystoleError(
          'failed',
          `the cluster did not restart ${name}${where}; see: ${sh`systole explain ${name}`}`,
        );
      upSince = started === undefined ? Infinity : Math.min(upSince, seen.now);
      if (started === undefined || seen.now - upSince < this.#request.minUptimeMs) return false;
      this.#restarted.set(started.node, started.start);
      return true;
    });
  }

  /** A copy that had recovered from an earlier release by itself still has that release's failures. */
  *#clearFailures(): Steps {
    const isStale = ({ node, hasFailed }: Copy): boolean => hasFailed && this.#restarted.has(node);
    const seen = yield* this.#run.observe();
    this.#verifyRestarted(seen);
    const nodes = this.#copies(seen)
      .filter(isStale)
      .map(({ node }) => node);
    for (const node of nodes)
      for (const resource of this.#service.servers) yield* retrying(() => call('cleanUp', resource, node));
    const isChecked = (one: Observation): boolean =>
      this.#copies(one).every((copy) => !nodes.includes(copy.node) || (copy.isServing && !copy.hasFailed));
    yield* this.#run.poll(isChecked, idleMs);
  }

  /** Returns the observation on which the decision was based. */
  *#beginRestart(node: string | undefined): Steps<Observation> {
    const { name, servers } = this.#service;
    const seen = yield* this.#run.observe();
    this.#verifyRestarted(seen);
    const copies = this.#copies(seen);
    if (!copies.some((one) => one.isActive && (node ?? one.node) === one.node)) return seen;
    const draft = new Draft(seen.cib.configuration);
    const facts = { now: seen.wall, timeoutMs: this.#timeoutMs, resources: seen.status.resources };
    if (node === undefined) restartResources(draft, servers, facts);
    else restartInstance(draft, name, node, 'Started', facts);
    const after = { ...seen.cib, configuration: draft.finish() };
    if (node !== undefined && copies.some((one) => one.node === node && one.isServing))
      this.#refuseOutage(node, seen, after);
    yield* call(
      'change',
      diff(seen.cib, after),
      `${sh`service deploy ${name}`}: restart${node === undefined ? '' : ` on ${node}`}`,
    );
    return seen;
  }

  #refuseOutage(node: string, seen: Observation, after: Cib): void {
    if (this.#run.options.isForced) return;
    const { name } = this.#service;
    const refusal = (reason: string): SystoleError =>
      refused(`restarting ${name} on ${node} would interrupt it, because ${reason}. To accept the outage, use --force`);
    const others = this.#copies(seen)
      .filter((one) => one.isServing && one.node !== node)
      .map((one) => one.node);
    if (others.length === 0) throw refusal('no other node has a healthy instance');
    const current = holdersOf(stateIn(seen), this.#service);
    if (!current.includes(node)) return;
    const present = { now: seen.wall, timeZone: seen.status.timeZone ?? 'UTC' };
    const predicted = stateOf(settled({ ...after, header: stateIn(seen).cib.header }, present), present);
    const holders = holdersOf(predicted, this.#service);
    if (holders.length < current.length || holders.includes(node))
      throw refusal(
        `its address cannot move to ${others.join(' or ')} (see: ${sh`systole resource constraints ${this.#service.followers[0] ?? name}`})`,
      );
  }

  /** A release may also fail some time after its start. A node that has left says nothing about it. */
  #verifyRestarted(seen: Observation): void {
    for (const { node, start, isServing, isAvailable } of this.#copies(seen)) {
      const isChanged = !isServing || (start !== undefined && start !== this.#restarted.get(node));
      if (this.#restarted.has(node) && isAvailable && isChanged) throw this.#failure(node);
    }
  }

  #failure(node: string | undefined): SystoleError {
    return new SystoleError('failed', `${this.#service.name} failed on ${node} after its restart`, {
      details: { node },
    });
  }

  #copies(seen: Observation): readonly Copy[] {
    return copiesOf(stateIn(seen), this.#service);
  }

  #isStopping({ cib }: Observation): boolean {
    return pendingOperations(cib.configuration).some(
      ({ kind, resources }) => kind === 'restart' && resources.some((id) => this.#service.ids.includes(id)),
    );
  }

  /** @throws SystoleError `timedOut`. */
  *#until(what: string, isReached: (seen: Observation) => boolean): Steps<Observation> {
    const timeoutMs = this.#timeoutMs + this.#request.minUptimeMs;
    for (let end: number | undefined; ; yield* call('sleep', pollMs)) {
      const seen = yield* this.#run.observe();
      if (seen.status.quorate && isReached(seen)) return seen;
      if (seen.now > (end ??= seen.now + timeoutMs))
        throw new SystoleError('timedOut', `timed out after ${Math.round(timeoutMs / 1000)} s waiting for ${what}`);
      if (seen.now < this.#renewAt) continue;
      this.#renewAt = seen.now + renewMs;
      yield* this.#run.renew();
    }
  }
}
