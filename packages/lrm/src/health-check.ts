/** Decides which operations continue with the resource's health check, and what the check's outcome means for them. */
import { healthCheckMeta, reasonCodes } from '@systole/cib';
import { type AgentResult, defined, type ProcessEnded, unavailableCause } from '@systole/kernel';
import {
  checkExitCode,
  describeProcessEnd,
  executionStatus,
  exitCode,
  type HealthCheck,
  reasonIn,
  traitsOf,
} from '@systole/ra';
import type { Execute, StartedWith } from './contract.ts';
import { hasSucceeded } from './record.ts';
import type { CheckFailure, ResourceState } from './resource.ts';
import { isStart } from './started-with.ts';

export const checkTarget = ({ meta }: Execute): string | undefined => meta[healthCheckMeta.target];

/** For the `reportingCheck` of an agent, which follows the monitors of a resource without a check. */
const reportingTimeoutMs = 10_000;

export const checkTimeoutMs = ({ meta }: Execute): number =>
  Number(meta[healthCheckMeta.timeoutMs] ?? reportingTimeoutMs);

/** Reads one of the durations in `healthCheckMeta`. */
export function checkDuration(
  { meta }: Execute,
  name: 'toleranceMs' | 'toleranceMinMs' | 'usualStartMs' | 'waitMs',
): number | undefined {
  const value = meta[healthCheckMeta[name]];
  return value === undefined ? undefined : Number(value);
}

/** Only the check of a hot standby instance has a least tolerance. */
export const isHotStandby = (request: Execute): boolean => checkDuration(request, 'toleranceMinMs') !== undefined;

/**
 * The check that follows the agent's result, if any. A probe has none: it asks whether the resource is active, and a
 * service that does not respond may still write to its data.
 */
export function checkAfter(
  run: Execute,
  result: AgentResult,
  startedWith: StartedWith | undefined,
): HealthCheck | undefined {
  const configured = checkTarget(run);
  const target = configured ?? traitsOf(run.agent).reportingCheck;
  if (target === undefined || !hasSucceeded(result, run.expectedExitCode)) return undefined;
  const activates = isStart(run) || (run.operation === 'promote' && startedWith?.isUnhealthy !== true);
  const waits = activates && configured !== undefined;
  const monitors = run.operation === 'monitor' && run.intervalMs > 0 && run.expectedExitCode !== exitCode.notRunning;
  if (!waits && !monitors) return undefined;
  const isPromoted = run.operation === 'promote' || run.expectedExitCode === exitCode.promoted;
  const [resource, type] = [run.meta[healthCheckMeta.backend], run.meta[healthCheckMeta.backendType]];
  return {
    target,
    timeoutMs: checkTimeoutMs(run),
    waits,
    isPromoted,
    ...(resource !== undefined && type !== undefined && { previous: { resource, type } }),
    ...defined({ waitMs: checkDuration(run, 'waitMs') }),
  };
}

export const hasPassed = ({ outcome }: ProcessEnded): boolean => outcome.type === 'exited' && outcome.code === 0;

/** On a running resource, a new check or a shorter timeout counts only once it has passed, so that a typo causes no outage. */
export function isEnforced(run: Execute, startedWith: StartedWith | undefined): boolean {
  if (run.intervalMs === 0 || startedWith === undefined) return true;
  const { request, passedCheck, passedTimeoutMs = 0 } = startedWith;
  const isNoStricter = (target: string | undefined, timeoutMs: number): boolean =>
    checkTarget(run) === target && checkTimeoutMs(run) >= timeoutMs;
  return isNoStricter(checkTarget(request), checkTimeoutMs(request)) || isNoStricter(passedCheck, passedTimeoutMs);
}

const monitorFailures: ReadonlyMap<number | undefined, CheckFailure> = new Map([
  [checkExitCode.confirmed, 'confirmed'],
  [checkExitCode.busy, 'busy'],
  [checkExitCode.restarting, 'restarting'],
]);

export interface Checked {
  readonly result: AgentResult;
  readonly check?: CheckFailure;
}

/** The result of an operation whose agent succeeded with `result`, and whose check has now ended. */
export function checkedResult(
  run: Execute,
  result: AgentResult,
  check: ProcessEnded,
  startedWith: StartedWith | undefined,
): Checked {
  if (hasPassed(check)) return { result };
  const { outcome } = check;
  const code = outcome.type === 'exited' ? outcome.code : undefined;
  // A start or promotion keeps its exit code. The first monitor reports the problem, but an outage must show at once.
  const warn = (text: string, reasonCode?: string): Checked => {
    if (run.intervalMs > 0) return { result: { ...degraded(run, text), ...defined({ reasonCode }) } };
    return { result: unavailableCause(text) === undefined ? result : { ...result, exitReason: text } };
  };
  const { exitReason: reason = describeProcessEnd(outcome), reasonCode: cause = reasonCodes.checkFailed } = reasonIn(
    check.stderr,
  );
  // A fault of the checker itself says nothing about the service.
  if (outcome.type !== 'timedOut' && !Object.values(checkExitCode).some((one) => one === code))
    return warn(`the health check could not run: ${reason}`, reasonCodes.checkFailing);
  if (code === checkExitCode.degraded) return warn(reason);
  if (checkTarget(run) === undefined) return warn(`the replication state is unknown: ${reason}`);
  const text = `health check failed: ${reason}`;
  if (startedWith?.isUnhealthy === true) return warn(text, cause);
  if (!isEnforced(run, startedWith))
    return warn(
      `the new health check has never passed, and would fail the next start: ${reason}`,
      reasonCodes.checkFailing,
    );
  const failed = {
    status: executionStatus.done,
    exitCode: run.expectedExitCode === exitCode.promoted ? exitCode.failedPromoted : exitCode.generic,
    exitReason: text,
    reasonCode: cause,
  };
  if (run.intervalMs > 0) return { result: failed, check: monitorFailures.get(code) ?? 'failed' };
  const keepsRunning = code !== checkExitCode.exited && run.meta[healthCheckMeta.keepsRunning] === 'true';
  return keepsRunning ? { result: failed, check: 'unhealthy' } : { result: failed };
}

/** A monitor result that shows a problem without causing a recovery. */
export const degraded = ({ expectedExitCode }: Execute, text: string): AgentResult => ({
  status: executionStatus.done,
  exitCode: expectedExitCode === exitCode.promoted ? exitCode.degradedPromoted : exitCode.degraded,
  exitReason: text,
});

/** The resource is no longer exempt from recovery when its check fails. */
export function enforceCheck(state: ResourceState): void {
  if (state.startedWith?.isUnhealthy !== true) return;
  const { isUnhealthy: _before, ...rest } = state.startedWith;
  state.startedWith = rest;
}
