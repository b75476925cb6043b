/**
 * Resets this machine through sysrq, without syncing disks or stopping services. Peers start its services elsewhere
 * after a fixed time, so the reset must not be delayed.
 */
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
