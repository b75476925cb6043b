/**
 * Maps the exit codes of all agent classes to OCF codes. LSB defines different codes for `status` and for other
 * actions.
 *
 * Semantics: OCF resource agent API 1.1; LSB Core 5.0, "Init Script Actions"; Pacemaker's services library.
 */
import { exitCode } from '@systole/kernel';
import type { LocatedAgent } from './places.ts';

export { executionStatus, exitCode } from '@systole/kernel';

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
