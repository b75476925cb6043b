/**
 * Maps the exit codes of all agent classes to OCF codes. LSB defines different codes for `status` and for other
 * actions.
 *
 * Semantics: OCF resource agent API 1.1; LSB Core 5.0, "Init Script Actions"; Pacemaker's services library.
 */
import type { LocatedAgent } from './places.ts';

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
  errorHard: 5,
  errorFatal: 6,
  notInstalled: 7,
  notConnected: 8,
  invalid: 9,
  noFenceDevice: 10,
  noSecrets: 11,
} as const;

const known: ReadonlySet<number> = new Set([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 190, 191]);

const lsbStatus: Readonly<Record<number, number>> = {
  0: exitCode.ok,
  1: exitCode.notRunning, // dead, but the pid file exists
  2: exitCode.notRunning, // dead, but the lock file exists
  3: exitCode.notRunning,
  150: exitCode.installed,
  151: exitCode.permission,
};

/** Returns the OCF equivalent of `code`. `operation` is the requested one (`monitor`, not `status`). */
export function ocfExitCode(kind: LocatedAgent['kind'], operation: string, code: number): number {
  switch (kind) {
    case 'ocf':
    case 'systemd':
      return known.has(code) ? code : exitCode.generic;
    case 'lsb':
      if (operation === 'monitor' || operation === 'status') return lsbStatus[code] ?? exitCode.generic;
      return code >= 0 && code <= 7 ? code : exitCode.generic;
    case 'fence':
    case 'external':
      return code === 0 ? exitCode.ok : exitCode.generic;
  }
}
