/**
 * Resets this machine through sysrq, without syncing disks or stopping services. Peers start its services elsewhere
 * after a fixed time, so the reset must not be delayed.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';

export type ResetMode = 'reset' | 'off' | 'crashdump';

/** Root can always write to this file, regardless of `kernel.sysrq`. */
export const sysrqTrigger = '/proc/sysrq-trigger';
const sysrqKeys: Readonly<Record<ResetMode, string>> = { reset: 'b', off: 'o', crashdump: 'c' };

/**
 * @returns The error message if the request failed. The call may also return on success, because powering off takes a
 * moment.
 */
export function resetMachine(how: ResetMode, trigger = sysrqTrigger): string | undefined {
  try {
    writeFileSync(trigger, sysrqKeys[how]);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

const rebootTimeoutMs = 5000;

/**
 * Resets the machine through reboot(2), also without syncing disks, for kernels and containers that lack sysrq.
 *
 * @returns The error message. On success, it does not return.
 */
export function forceReboot(): string {
  const { error, stderr } = spawnSync('reboot', ['-f', '-n'], { encoding: 'utf8', timeout: rebootTimeoutMs });
  return `reboot -f -n failed: ${error?.message ?? stderr.trim()}`;
}
