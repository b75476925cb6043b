/** The code of an operation's exit reason, which its record keeps among the `other` attributes. */
import { defined, isRefusedStop } from '@systole/kernel';
import type { OperationRecord } from './status.ts';

export const reasonCodeName = 'systole-reason';

/** The codes that Systole acts on. An agent may report others. */
export const reasonCodes = {
  /** A running resource has a health check that does not pass, or cannot run. */
  checkFailing: 'check-failing',
  /** The health check did not pass before the start timed out. */
  notReady: 'not-ready',
  /** The same, and its last attempt got no answer. */
  notAnswering: 'not-answering',
  /** The agent succeeded, but the health check did not. */
  checkFailed: 'check-failed',
  /** The same, because it got no answer in time. */
  checkTimedOut: 'check-timed-out',
  /** The same, while the previous member of the group was not accepting its connections. */
  backendHung: 'backend-hung',
  /** The resource cannot be stopped, because its disk hangs, and another node can take over. */
  diskHung: 'disk-hung',
  /** A command has put itself in the background. */
  daemonized: 'daemonized',
  /** The cluster has not tried to start the resource. */
  notStarted: 'not-started',
  /** The `--once` command of a deploy may have run partly. */
  onceInterrupted: 'once-interrupted',
  /** A procedure has run all its steps, but its service does not have the definition that was requested. */
  definitionDiffers: 'definition-differs',
} as const;

export const reasonCodeOf = ({ other }: OperationRecord): string | undefined => other?.[reasonCodeName];

export const recordsRefusedStop = (record: OperationRecord): boolean =>
  record.operation === 'stop' &&
  isRefusedStop(defined({ reasonCode: reasonCodeOf(record), exitReason: record.exitReason }));

export const isCheckTimeout = (code: string | undefined): boolean =>
  code === reasonCodes.checkTimedOut || code === reasonCodes.backendHung || code === reasonCodes.notAnswering;

export const isCheckFailure = (code: string | undefined): boolean =>
  code === reasonCodes.checkFailed || code === reasonCodes.notReady || isCheckTimeout(code);
