/**
 * Remembers what each resource was started with, and gives that to its agent until the resource is known to be stopped. While
 * it runs its configuration may change: a parameter, the agent's type, the kind of a clone; a secret or the whole resource may
 * be gone. An agent that is asked with new values looks for something else and says "not running"; one that stops with them
 * leaves the old service running beside the new one.
 *
 * | an operation | is run with |
 * |---|---|
 * | start | what it was asked for with; from the moment that it begins, that is what the resource was started with |
 * | migrate_from, and any other but start and reload while a migrated resource may arrive | what it ran with on the other node |
 * | reload | what it was asked for with, which counts only if it succeeds |
 * | a probe of what was only found running | what it was asked for with, until the cluster monitors it |
 * | any other, where the resource may run | what the resource was started with, and the operation's own parameters |
 * | any other, where it does not | what it was asked for with |
 *
 * A start that fails half-way may have left something of the new kind, so that its stop gets the new values. A start beside
 * something else whose start has succeeded waits for a stop of that. A fence device runs nowhere, and is left out.
 */
import { type AgentResult, byCodeUnit, type Epoch, epoch, type Instant, later } from '@systole/kernel';
import { executionStatus, exitCode, isSameAgent } from '@systole/ra';
import type { Execute, SavedResource, StartedWith } from './contract.ts';
import { isProbe, metaOf, secretsIn, withoutDelay } from './request.ts';
import type { Current, ResourceState } from './resource.ts';

const starts: ReadonlySet<string> = new Set(['start', 'migrate_from']);
const reloads: ReadonlySet<string> = new Set(['reload', 'reload-agent']);

export const isStart = ({ operation }: Execute): boolean => starts.has(operation);
const bringsItsOwn = ({ operation }: Execute): boolean => starts.has(operation) || reloads.has(operation);

const isDevice = ({ agent }: Execute): boolean => agent.class === 'stonith';

/** Parameters by which an agent that serves clones knows which copy it is, and among how many. */
const cloneMeta = [
  'clone',
  'clone_max',
  'clone_node_max',
  'globally_unique',
  'notify',
  'promoted_max',
  'promoted_node_max',
  'master_max',
  'master_node_max',
] as const;

/** Where only the parameters of both together are known: this one is nearly always the operation's. */
const checkLevel = 'OCF_CHECK_LEVEL';

/** What the operation has beside the parameters of its resource. */
function ownParameters({ parameters, resourceParameters }: Execute): Readonly<Record<string, string>> {
  const isOwn = ([name, value]: readonly [string, string]): boolean =>
    resourceParameters === undefined ? name === checkLevel : resourceParameters[name] !== value;
  return Object.fromEntries(Object.entries(parameters).filter(isOwn));
}

const resourceParameters = (request: Execute): Readonly<Record<string, string>> =>
  request.resourceParameters ?? request.parameters;

export function hasSameParameters(one: Execute, other: Execute): boolean {
  const text = (request: Execute): string =>
    JSON.stringify(Object.entries(resourceParameters(request)).toSorted(([a], [b]) => byCodeUnit(a, b)));
  return text(one) === text(other);
}

/** It was found running by a probe: it was not started here, as far as is known, and is not monitored. */
const isOnlyFound = ({ request, isTakenOver }: StartedWith): boolean => isProbe(request) && isTakenOver !== true;

/** What a migrated resource brings may still arrive so long after the agent's time for the migration is over. */
const arrivalLateMs = 60_000;

/** Notes that another node begins to migrate the resource to this one. */
export function expectArrival(state: ResourceState, request: Execute, now: Instant): void {
  state.arriving = { request, until: later(now, request.timeoutMs + arrivalLateMs) };
}

/** For the next run of the daemon, whose monotonic clock is another. Nothing, once its time is over. */
export function savedArrival({ arriving }: ResourceState, now: Instant, wall: Epoch): Pick<SavedResource, 'arriving'> {
  if (arriving === undefined || now > arriving.until) return {};
  return { arriving: { request: arriving.request, until: epoch(wall + (arriving.until - now)) } };
}

/** What the previous run expected may still come. */
export function restoreArrival(state: ResourceState, { arriving }: SavedResource, now: Instant, wall: Epoch): void {
  if (arriving === undefined) return;
  if (wall <= arriving.until) expectArrival(state, arriving.request, now);
  else if (state.startedWith === undefined) state.records.clear(); // they are older than what may have come
}

/** It is not known to run here, and nothing is being done with it; but it was sent here. */
export const mayHaveArrived = ({ arriving, startedWith, current, queue }: ResourceState): boolean =>
  arriving !== undefined && startedWith === undefined && current === undefined && queue.length === 0;

/** The request as it is to be carried out, for a resource that was (or was not) started with something, here or elsewhere. */
export function asStarted(request: Execute, { startedWith, arriving }: ResourceState, now: Instant): Execute {
  if (isDevice(request)) return request;
  const arrival = arriving !== undefined && now <= arriving.until ? arriving.request : undefined;
  if (request.operation === 'migrate_from') return arrival === undefined ? request : withOrigin(request, arrival);
  if (bringsItsOwn(request)) return request;
  if (startedWith === undefined) return arrival === undefined ? request : withOrigin(request, arrival);
  return isProbe(request) && isOnlyFound(startedWith) ? request : withOrigin(request, startedWith.request);
}

function withOrigin(request: Execute, origin: Execute): Execute {
  const own = ownParameters(request);
  const parameters = resourceParameters(origin);
  return {
    ...request,
    agent: origin.agent,
    parameters: { ...parameters, ...own },
    ...(Object.keys(own).length === 0 ? {} : { resourceParameters: parameters }),
    meta: metaAsStarted(request, origin),
    ...(origin.stopTimeoutMs === undefined ? {} : { stopTimeoutMs: origin.stopTimeoutMs }),
  };
}

/** An agent that tells copies apart needs the number that its copy had, and others the kind of clone that they served. */
function metaAsStarted(request: Execute, origin: Execute): Execute['meta'] {
  const kind = (one: Execute): string =>
    [
      metaOf(one, 'clone') !== undefined,
      metaOf(one, 'globally_unique') === 'true',
      metaOf(one, 'promoted_max') !== undefined,
    ].join();
  if (metaOf(origin, 'globally_unique') !== 'true' && kind(request) === kind(origin)) return request.meta;
  const names: ReadonlySet<string> = new Set(cloneMeta);
  const pick = ({ meta }: Execute, isWanted: (name: string) => boolean): readonly (readonly [string, string])[] =>
    Object.entries(meta).filter(([name]) => isWanted(name.replaceAll('-', '_')));
  return Object.fromEntries([...pick(request, (name) => !names.has(name)), ...pick(origin, (name) => names.has(name))]);
}

/** What is remembered from the moment that a start begins. */
export const startedBy = (request: Execute, parameters: Readonly<Record<string, string>>): StartedWith => {
  const secrets = secretsIn(request).flatMap((name) => {
    const value = parameters[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  return { request, ...(secrets.length === 0 ? {} : { secrets: Object.fromEntries(secrets) }) };
};

/** The secrets that an operation need not read, since the resource was started with them. */
export const knownSecrets = (state: ResourceState, request: Execute): Readonly<Record<string, string>> =>
  bringsItsOwn(request) ? {} : (state.startedWith?.secrets ?? {});

/**
 * The stop that must come before a start, where something else runs under the same name: a new DC that sees only that a start
 * is under way orders another, with what is configured by then.
 */
export function stopBefore(start: Execute, startedWith: StartedWith | undefined): Execute | undefined {
  if (startedWith?.calls === undefined || !isStart(start) || isDevice(start)) return undefined;
  const { request: origin } = startedWith;
  if (isSameAgent(origin.agent, start.agent) && hasSameParameters(origin, start)) return undefined;
  return {
    ...withoutDelay(origin),
    operationId: `room/${start.operationId}`,
    operation: 'stop',
    intervalMs: 0,
    timeoutMs: start.timeoutMs,
    transitionKey: start.transitionKey,
    expectedExitCode: exitCode.ok,
  };
}

/** The cluster begins to monitor it. */
export function takeOver(state: ResourceState): void {
  const { startedWith } = state;
  if (startedWith !== undefined && isOnlyFound(startedWith)) state.startedWith = { ...startedWith, isTakenOver: true };
}

/** Takes note of a result: whether the resource may run now, and with what. */
export function noteResult(state: ResourceState, current: Current, result: AgentResult): void {
  const { run, phase } = current;
  if (isStopped(run, result)) {
    state.startedWith = undefined;
    return;
  }
  if (run.intervalMs > 0 || run.operation === 'stop') return;
  const isReloaded = reloads.has(run.operation) && isDone(result, exitCode.ok);
  // A start has been noted when it began; one that never began has changed nothing.
  const isFound = (state.startedWith === undefined || isOnlyFound(state.startedWith)) && !isStart(run);
  if (!isReloaded && !isFound && !isDevice(run)) return;
  state.startedWith = startedBy(run, 'parameters' in phase ? phase.parameters : {});
  // A migrated resource was found with the parameters that it had on its source, so later probes must use them too.
  if (isFound && state.arriving !== undefined) takeOver(state);
}

const isDone = ({ status, exitCode: code }: AgentResult, expected: number): boolean =>
  status === executionStatus.done && code === expected;

/** Certain that nothing runs: a stop has succeeded, a probe found nothing, or one that could not tell asked for what was never started. */
const isStopped = (request: Execute, result: AgentResult): boolean =>
  request.operation === 'stop'
    ? isDone(result, exitCode.ok)
    : isProbe(request) && (isDone(result, exitCode.notRunning) || isUnable(result));

/** Results of a probe that could not tell. Of what was never started here they mean that nothing runs, as for the policy engine. */
const cannotTell: ReadonlySet<number> = new Set([exitCode.installed, exitCode.arguments]);

const isUnable = ({ status, exitCode: code }: AgentResult): boolean =>
  cannotTell.has(code) && status !== executionStatus.cancelled;

/** A probe that could not tell says nothing of what was started here: it may run, and must not be started elsewhere. */
export function asEvidence(state: ResourceState, { run }: Current, result: AgentResult): AgentResult {
  if (
    !isProbe(run) ||
    !isUnable(result) ||
    state.startedWith === undefined ||
    isOnlyFound(state.startedWith) ||
    isDevice(run)
  )
    return result;
  const reason = result.exitReason ?? 'its agent cannot tell';
  return {
    status: executionStatus.error,
    exitCode: exitCode.generic,
    exitReason: `it was started here and may still run: ${reason}`,
  };
}

/** What the file of a previous run says. */
export function startedWithOf({ startedWith, lastActive, inFlight }: SavedResource): StartedWith | undefined {
  if (startedWith !== undefined) return startedWith;
  if (inFlight !== undefined && isStart(inFlight.request)) return { request: inFlight.request };
  return lastActive === undefined ? undefined : { request: lastActive };
}
