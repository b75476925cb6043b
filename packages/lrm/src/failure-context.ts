/**
 * Classifies a failure that can get its node fenced, using facts that only the executor has. The rule that consumes the
 * result is `fencing-limit.ts` in package `cib`.
 */
import type { FailureContext, OperationRecord } from '@systole/cib';
import { executionStatus, exitCode, isSameAgent } from '@systole/ra';
import type { Execute, StartedWith } from './contract.ts';
import { defaultTimeoutMs, isProbe, metaOf } from './request.ts';
import type { Current } from './resource.ts';
import { hasSameParameters, isStart } from './started-with.ts';

/** Undefined for an operation whose failure does not lead to fencing. */
export function failureContext(
  { request }: Current,
  startedWith: StartedWith | undefined,
  lastFailure: OperationRecord | undefined,
): FailureContext | undefined {
  if (request.operation !== 'stop' && metaOf(request, 'on_fail')?.toLowerCase() !== 'fence') return undefined;
  if (isStart(request)) return 'start-failed';
  if (startedWith === undefined) return 'not-started';
  const { request: origin, calls, isTakenOver } = startedWith;
  if (isProbe(origin) && isTakenOver !== true) return isRejection(lastFailure) ? 'rejected' : 'not-started';
  if (isStart(origin) && calls === undefined) return isRejection(lastFailure) ? 'rejected' : 'start-failed';
  const isChanged =
    !isSameAgent(origin.agent, request.agent) ||
    !hasSameParameters(origin, request) ||
    (request.operation === 'stop' && hasShorterTimeout(request, origin));
  return isChanged ? 'changed' : 'unchanged';
}

/**
 * Whether the stop timeout has been lowered since the start; a longer one cannot explain a failure. If the start recorded
 * none, a timeout below that of the start indicates a lowered default.
 */
const hasShorterTimeout = ({ timeoutMs }: Execute, origin: Execute): boolean =>
  origin.stopTimeoutMs === undefined
    ? timeoutMs < Math.min(origin.timeoutMs, defaultTimeoutMs)
    : timeoutMs < origin.stopTimeoutMs;

/** Exit codes with which agents report that their parameters failed validation. */
const rejections: ReadonlySet<number> = new Set([exitCode.arguments, exitCode.installed, exitCode.configured]);

const isRejection = (failure: OperationRecord | undefined): boolean =>
  failure?.status === executionStatus.done &&
  failure.intervalMs === 0 &&
  failure.operation !== 'stop' &&
  rejections.has(failure.exitCode);
