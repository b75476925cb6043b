/** Decides which operations continue with the resource's health check, and what the check's outcome means for them. */
import { healthCheckMeta } from '@systole/cib';
import type { AgentResult, ProcessEnded } from '@systole/kernel';
import {
  describeProcessEnd,
  executionStatus,
  exitCode,
  exitReason,
  type HealthCheck,
  unhealthyExitCode,
} from '@systole/ra';
import type { Execute, StartedWith } from './contract.ts';
import { hasSucceeded } from './record.ts';
import { isStart } from './started-with.ts';

export const checkTarget = ({ meta }: Execute): string | undefined => meta[healthCheckMeta.target];

/**
 * The check that follows the agent's result, if any. A probe has none: it asks whether the resource is active, and a
 * service that does not respond may still write to its data.
 */
export function checkAfter(run: Execute, result: AgentResult): HealthCheck | undefined {
  const target = checkTarget(run);
  if (target === undefined || !hasSucceeded(result, run.expectedExitCode)) return undefined;
  const waits = isStart(run) || run.operation === 'promote';
  const monitors = run.operation === 'monitor' && run.intervalMs > 0 && run.expectedExitCode !== exitCode.notRunning;
  if (!waits && !monitors) return undefined;
  const isPromoted = run.operation === 'promote' || run.expectedExitCode === exitCode.promoted;
  return { target, timeoutMs: Number(run.meta[healthCheckMeta.timeoutMs]), waits, isPromoted };
}

export const hasPassed = ({ outcome }: ProcessEnded): boolean => outcome.type === 'exited' && outcome.code === 0;

/** A check that was added to a running resource counts only once it has passed, so that a typo causes no outage. */
export const isEnforced = (run: Execute, startedWith: StartedWith | undefined): boolean =>
  run.intervalMs === 0 ||
  startedWith === undefined ||
  [checkTarget(startedWith.request), startedWith.passedCheck].includes(checkTarget(run));

/** The result of an operation whose agent succeeded with `result`, and whose check has now ended. */
export function checkedResult(
  run: Execute,
  result: AgentResult,
  check: ProcessEnded,
  startedWith: StartedWith | undefined,
): AgentResult {
  if (hasPassed(check)) return result;
  const { outcome } = check;
  const status = executionStatus.done;
  const isPromoted = run.expectedExitCode === exitCode.promoted;
  const degraded = (text: string): AgentResult =>
    run.intervalMs === 0
      ? result // the first monitor reports it
      : { status, exitCode: isPromoted ? exitCode.degradedPromoted : exitCode.degraded, exitReason: text };
  const reason = exitReason(check.stderr) ?? describeProcessEnd(outcome);
  // A fault of the checker itself says nothing about the service.
  if (outcome.type !== 'timedOut' && (outcome.type !== 'exited' || outcome.code !== unhealthyExitCode))
    return degraded(`the health check could not run: ${reason}`);
  if (!isEnforced(run, startedWith))
    return degraded(`the new health check has never passed, and would fail the next start: ${reason}`);
  return {
    status,
    exitCode: isPromoted ? exitCode.failedPromoted : exitCode.generic,
    exitReason: `health check failed: ${reason}`,
  };
}
