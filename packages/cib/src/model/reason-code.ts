/** The code of an operation's exit reason, which its record keeps among the `other` attributes. */
import type { OperationRecord } from './status.ts';

export const reasonCodeName = 'systole-reason';

/** The codes that Systole acts on. An agent may report others. */
export const reasonCodes = {
  /** A running resource has a health check that does not pass, or cannot run. */
  checkFailing: 'check-failing',
  /** The health check did not pass before the start timed out. */
  notReady: 'not-ready',
  /** A command has put itself in the background. */
  daemonized: 'daemonized',
  /** The cluster has not tried to start the resource. */
  notStarted: 'not-started',
} as const;

export const reasonCodeOf = ({ other }: OperationRecord): string | undefined => other?.[reasonCodeName];
