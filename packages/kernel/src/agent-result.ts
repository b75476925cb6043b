/** The result of an agent run, and its description for logs, timelines and status output. */
import { printable } from './printable.ts';

/** Two independent codes, and the agent's own explanation. */
export interface AgentResult {
  /** The execution status, as coded in the status section: done, cancelled, timed out, … */
  readonly status: number;
  /** The agent's OCF exit code. */
  readonly exitCode: number;
  readonly exitReason?: string | undefined;
  /** Identifies the exit reason for programs. */
  readonly reasonCode?: string;
}

/** OCF exit codes. */
export const exitCode = {
  ok: 0,
  generic: 1,
  /** Invalid parameters on this node. */
  arguments: 2,
  unimplemented: 3,
  permission: 4,
  installed: 5,
  /** Invalid parameters on all nodes. */
  configured: 6,
  notRunning: 7,
  promoted: 8,
  failedPromoted: 9,
  degraded: 190,
  degradedPromoted: 191,
  /** The action never ran, or has not finished. */
  unknown: 193,
} as const;

/** The outcome of running an agent, independent of its exit code. The numbers are those of the status section. */
export const executionStatus = {
  pending: -1,
  done: 0,
  cancelled: 1,
  timedOut: 2,
  unsupported: 3,
  error: 4,
  /** The action cannot succeed on this node. */
  errorHard: 5,
  /** The action cannot succeed on any node. */
  errorFatal: 6,
  notInstalled: 7,
  notConnected: 8,
  invalid: 9,
  noFenceDevice: 10,
  noSecrets: 11,
} as const;

const words: Readonly<Record<number, string>> = {
  0: 'ok',
  1: 'error',
  2: 'invalid parameter',
  3: 'unimplemented feature',
  4: 'insufficient privileges',
  5: 'not installed',
  6: 'not configured',
  7: 'not running',
  8: 'promoted',
  9: 'promoted (failed)',
  190: 'degraded',
  191: 'degraded (promoted)',
  193: 'unknown',
};

/** Describes an OCF exit code. Returns `otherwise` for an unknown code. */
export const exitCodeWord = (code: number, otherwise = `exit code ${code}`): string => words[code] ?? otherwise;

const statusNames: Readonly<Record<number, string>> = {
  [-1]: 'pending',
  0: 'complete',
  1: 'cancelled',
  2: 'timed out',
  3: 'unsupported',
  4: 'error',
  5: 'not on this node',
  6: 'not anywhere',
  7: 'not installed',
  8: 'not connected',
  9: 'invalid',
  10: 'no fence device',
  11: 'no secrets',
};

export const executionStatusWord = (status: number): string => statusNames[status] ?? `status ${status}`;

/** Describes a result and any exit reason: `not running`, `timed out`, `error (port 80 is in use)`. */
export function describeOutcome({ exitCode, status, exitReason }: AgentResult): string {
  // For status 0 (done) and 4 (error), the exit code is more informative.
  const outcome = status === 0 || status === 4 ? exitCodeWord(exitCode) : executionStatusWord(status);
  return exitReason === undefined || exitReason === '' ? outcome : `${outcome} (${printable(exitReason)})`;
}

/** The reason code of a failed stop that has left the service running on purpose, because of unsaved data. */
export const stopRefusedCode = 'stop-refused';

/** The agent API also lets an agent report a refused stop without the code, by beginning its exit reason with a marker. */
export const impliedReasonCode = (exitReason = ''): string | undefined =>
  exitReason.startsWith('refused to stop: ') ? stopRefusedCode : undefined;

export const isRefusedStop = ({ reasonCode, exitReason }: Partial<AgentResult> = {}): boolean =>
  // The exit reason counts only for feature set 16, whose nodes record no code for a refusal.
  reasonCode === stopRefusedCode || impliedReasonCode(exitReason) === stopRefusedCode;

/** The cause, if a degraded monitor reports that its service is failing requests although a recovery would not help. */
export const unavailableCause = (exitReason: string): string | undefined =>
  /^unavailable: (.*)/su.exec(exitReason)?.[1];

/** The timeout for starting or stopping a systemd unit. It is longer than systemd's own limit, so that systemd ends a slow operation. */
export const unitTimeoutMs = 100_000;
