/**
 * Resets this machine through sysrq, without syncing disks or stopping anything. Peers start its services elsewhere after a fixed
 * time, so it must not be late.
 */
import { writeFileSync } from 'node:fs';

export type ResetMode = 'reset' | 'off' | 'crashdump';

/** What the kernel is told. Root is always heard here, whatever `kernel.sysrq` says. */
export const sysrqTrigger = '/proc/sysrq-trigger';
const sysrqKeys: Readonly<Record<ResetMode, string>> = { reset: 'b', off: 'o', crashdump: 'c' };

/** @returns why it did not work, if it comes back at all; switching off takes a moment. */
export function resetMachine(how: ResetMode, trigger = sysrqTrigger): string | undefined {
  try {
    writeFileSync(trigger, sysrqKeys[how]);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
