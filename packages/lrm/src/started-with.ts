/**
 * Remembers the parameters that each resource was started with, and passes them to its agent until the resource is
 * known to be stopped. The configuration may change in the meantime: a parameter, the agent type or the kind of clone
 * may differ, and a secret or the whole resource may be deleted. With the new values, a monitor would check something
 * else and report "not running", and a stop would leave the old service running alongside the new one.
 *
 * Each operation runs with these parameters:
 * - start: as requested. They become the start parameters as soon as the start begins.
 * - migrate_from, and anything but start and reload while a migrated resource may arrive: those used on the source
 *   node.
 * - reload: as requested. They become the start parameters only if the reload succeeds.
 * - a probe of a resource that was merely found running: as requested, until the cluster monitors it.
 * - any other operation while the resource may be running: the start parameters, plus the operation's own.
 * - any other operation: as requested.
 *
 * A start that fails halfway may leave part of the new instance behind, so its stop gets the new values. If a different
 * instance was successfully started under the same name, it is stopped before a new start. Fence devices have no
 * process, and are exempt.
 */
import { standbyRevisionMeta } from '@systole/cib';
import { type AgentResult, byCodeUnit, defined, type Epoch, epoch, type Instant, later } from '@systole/kernel';
import { executionStatus, exitCode, isSameAgent } from '@systole/ra';
import type { Execute, SavedResource, StartedWith } from './contract.ts';
import { isProbe, metaOf, secretsIn, withoutDelay } from './request.ts';
import type { Current, ResourceState } from './resource.ts';

const starts: ReadonlySet<string> = new Set(['start', 'migrate_from']);
const reloads: ReadonlySet<string> = new Set(['reload', 'reload-agent']);

export const isStart = ({ operation }: Execute): boolean => starts.has(operation);
const bringsItsOwn = ({ operation }: Execute): boolean => starts.has(operation) || reloads.has(operation);

const isDevice = ({ agent }: Execute): boolean => agent.class === 'stonith';

/** The meta attributes that tell a clone-aware agent which instance it is, and how many there are. */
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

/**
 * If the request does not separate resource and operation parameters, this one is assumed to belong to the operation.
 */
const checkLevel = 'OCF_CHECK_LEVEL';

/** The parameters that the operation adds to or overrides in those of its resource. */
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

/**
 * Whether a probe found the resource running, although it is not known to have been started here and is not monitored.
 */
const isOnlyFound = ({ request, isTakenOver }: StartedWith): boolean => isProbe(request) && isTakenOver !== true;

/** How long after the migration's timeout a migrated resource may still arrive. */
const arrivalLateMs = 60_000;

/** Records that another node is starting to migrate the resource to this one. */
export function expectArrival(state: ResourceState, request: Execute, now: Instant): void {
  state.arriving = { request, until: later(now, request.timeoutMs + arrivalLateMs) };
}

/**
 * Converts an expected arrival to wall-clock time for the daemon's next run, whose monotonic clock differs. Omits an
 * expired one.
 */
export function savedArrival({ arriving }: ResourceState, now: Instant, wall: Epoch): Pick<SavedResource, 'arriving'> {
  if (arriving === undefined || now > arriving.until) return {};
  return { arriving: { request: arriving.request, until: epoch(wall + (arriving.until - now)) } };
}

/** Restores an arrival that the previous run was expecting. */
export function restoreArrival(state: ResourceState, { arriving }: SavedResource, now: Instant, wall: Epoch): void {
  if (arriving === undefined) return;
  if (wall <= arriving.until) expectArrival(state, arriving.request, now);
  else if (state.startedWith === undefined) state.records.clear(); // they predate a possible arrival
}

/**
 * Whether the resource was migrated to this node, but is not known to be running and has no operation queued or in
 * progress.
 */
export const mayHaveArrived = ({ arriving, startedWith, current, queue }: ResourceState): boolean =>
  arriving !== undefined && startedWith === undefined && current === undefined && queue.length === 0;

/**
 * Returns the request as it must be executed, with the parameters that the resource was started with here or on a
 * migration source.
 */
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
    meta: withRevisionOf(origin, metaAsStarted(request, origin)),
    ...(origin.stopTimeoutMs === undefined ? {} : { stopTimeoutMs: origin.stopTimeoutMs }),
  };
}

/** A probe must not make a hot standby instance look as if it had been started with the current definition. */
function withRevisionOf(origin: Execute, meta: Execute['meta']): Execute['meta'] {
  const { [standbyRevisionMeta]: requested, ...others } = meta;
  if (requested === undefined) return meta;
  return { ...others, ...defined({ [standbyRevisionMeta]: origin.meta[standbyRevisionMeta] }) };
}

/**
 * Restores the original clone attributes. A unique clone's agent needs its original instance number, and other agents
 * need the original kind of clone.
 */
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

/** The state to remember from the moment that a start begins. */
export const startedBy = (request: Execute, parameters: Readonly<Record<string, string>>): StartedWith => {
  const secrets = secretsIn(request).flatMap((name) => {
    const value = parameters[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  return { request, ...(secrets.length === 0 ? {} : { secrets: Object.fromEntries(secrets) }) };
};

/** The secrets remembered from the start, which the operation need not read again. */
export const knownSecrets = (state: ResourceState, request: Execute): Readonly<Record<string, string>> =>
  bringsItsOwn(request) ? {} : (state.startedWith?.secrets ?? {});

/**
 * Returns the stop that must precede a start if a different instance is running under the same name. This happens when
 * a new DC sees only a pending start and requests another, with the configuration as it is by then.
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

/** Marks a resource that was merely found running as adopted, because the cluster has started to monitor it. */
export function takeOver(state: ResourceState): void {
  const { startedWith } = state;
  if (startedWith !== undefined && isOnlyFound(startedWith)) state.startedWith = { ...startedWith, isTakenOver: true };
}

/** Updates from a result whether the resource may be running, and with which parameters. */
export function noteResult(state: ResourceState, current: Current, result: AgentResult): void {
  const { run, phase } = current;
  if (isStopped(run, result)) {
    state.startedWith = undefined;
    return;
  }
  if (run.intervalMs > 0 || run.operation === 'stop') return;
  const isReloaded = reloads.has(run.operation) && isDone(result, exitCode.ok);
  // A start was recorded when it began, and one that never began has changed nothing.
  const isFound = (state.startedWith === undefined || isOnlyFound(state.startedWith)) && !isStart(run);
  if (!isReloaded && !isFound && !isDevice(run)) return;
  state.startedWith = startedBy(run, 'parameters' in phase ? phase.parameters : {});
  // A migrated resource was found with the parameters that it had on its source, so later probes must use them too.
  if (isFound && state.arriving !== undefined) takeOver(state);
}

const isDone = ({ status, exitCode: code }: AgentResult, expected: number): boolean =>
  status === executionStatus.done && code === expected;

/**
 * Whether the resource is certainly stopped: a stop succeeded, a probe found nothing, or a probe was inconclusive about
 * a resource that was never started here.
 */
const isStopped = (request: Execute, result: AgentResult): boolean =>
  request.operation === 'stop'
    ? isDone(result, exitCode.ok)
    : isProbe(request) && (isDone(result, exitCode.notRunning) || isUnable(result));

/**
 * Exit codes of an inconclusive probe. For a resource never started here they mean "not running", as they do in the
 * policy engine.
 */
const inconclusiveCodes: ReadonlySet<number> = new Set([exitCode.installed, exitCode.arguments]);

const isUnable = ({ status, exitCode: code }: AgentResult): boolean =>
  inconclusiveCodes.has(code) && status !== executionStatus.cancelled;

/**
 * Turns an inconclusive probe of a resource that was started here into an error. It may be running, and must not be
 * started elsewhere.
 */
export function asEvidence(state: ResourceState, { run }: Current, result: AgentResult): AgentResult {
  if (
    !isProbe(run) ||
    !isUnable(result) ||
    state.startedWith === undefined ||
    isOnlyFound(state.startedWith) ||
    isDevice(run)
  )
    return result;
  const reason = result.exitReason ?? 'the agent cannot determine its state';
  return {
    status: executionStatus.error,
    exitCode: exitCode.generic,
    exitReason: `the resource was started on this node and may still be running: ${reason}`,
  };
}

/** Reads the start parameters from a previous run's saved state. */
export function startedWithOf({ startedWith, inFlight }: SavedResource): StartedWith | undefined {
  if (startedWith !== undefined) return startedWith;
  return inFlight !== undefined && isStart(inFlight.request) ? { request: inFlight.request } : undefined;
}
