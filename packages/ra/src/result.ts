/** Derives an operation's result from the finished process: its exit code, and its exit reason on standard error. */
import { type AgentResult, type ProcessEnded, describeStuck, impliedReasonCode, splitCodes } from '@systole/kernel';
import { executionStatus, exitCode, ocfExitCode } from './exit-code.ts';
import type { LocatedAgent } from './places.ts';

const reasonPrefix = 'ocf-exit-reason:';

export const exitReason = (stderr: string): string | undefined => reasonIn(stderr).exitReason;

/** The exit reason, and its code if the agent has appended one. */
export function reasonIn(stderr: string): Pick<AgentResult, 'exitReason' | 'reasonCode'> {
  const report = lastReason(stderr);
  if (report === undefined) return {};
  const { text, codes } = splitCodes(report);
  const reasonCode = impliedReasonCode(text) ?? codes?.[0];
  return { exitReason: text, ...(reasonCode !== undefined && { reasonCode }) };
}

/** Returns the last non-empty exit reason. The prefix may appear anywhere in a line. */
function lastReason(stderr: string): string | undefined {
  for (const line of stderr.split('\n').toReversed()) {
    const at = line.lastIndexOf(reasonPrefix);
    const reason = at === -1 ? '' : line.slice(at + reasonPrefix.length).trim();
    if (reason !== '') return reason;
  }
  return undefined;
}

/** `operation` is the requested one, before it is translated for the agent's class. */
export function operationResult(
  kind: LocatedAgent['kind'],
  operation: string,
  ended: Pick<ProcessEnded, 'outcome' | 'stderr' | 'stuckPids'>,
  timeoutMs: number,
): AgentResult {
  const { outcome } = ended;
  const said = kind === 'fence' || kind === 'external' ? {} : reasonIn(ended.stderr);
  switch (outcome.type) {
    case 'exited':
      return {
        // All units share one driver, so only its exit code shows that a unit is missing.
        status:
          kind === 'systemd' && outcome.code === exitCode.installed
            ? executionStatus.notInstalled
            : executionStatus.done,
        exitCode: ocfExitCode(kind, operation, outcome.code),
        ...said,
      };
    case 'signalled':
      return {
        status: executionStatus.error,
        exitCode: exitCode.generic,
        exitReason: `${operation} was ended by signal ${outcome.signal}`,
      };
    case 'timedOut':
      return {
        status: executionStatus.timedOut,
        exitCode: exitCode.generic,
        exitReason: `${operation} did not finish within ${timeoutMs} ms${describeStuck(ended)}`,
      };
    case 'notStarted':
      return notStarted(outcome.code, outcome.message);
  }
}

/** The result for a program that could not be executed. Its path exists, so ENOENT refers to its interpreter. */
function notStarted(code: string, message: string): AgentResult {
  switch (code) {
    case 'ENOENT':
    case 'ENOTDIR':
    case 'ELOOP':
      return { status: executionStatus.done, exitCode: exitCode.installed, exitReason: message };
    case 'EACCES':
    case 'EPERM':
    case 'EISDIR':
      return { status: executionStatus.done, exitCode: exitCode.permission, exitReason: message };
    default:
      return { status: executionStatus.error, exitCode: exitCode.generic, exitReason: message };
  }
}

/** Describes how a process ended, for one that gave no reason of its own. */
export function describeProcessEnd(outcome: ProcessEnded['outcome']): string {
  switch (outcome.type) {
    case 'exited':
      return `exit code ${outcome.code}`;
    case 'signalled':
      return `killed by ${outcome.signal}`;
    case 'timedOut':
      return 'timed out';
    case 'notStarted':
      return outcome.message;
  }
}
