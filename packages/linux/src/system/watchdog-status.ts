/** What a watchdog's driver publishes in sysfs. A kernel without CONFIG_WATCHDOG_SYSFS publishes nothing. */
import { readFileSync, statSync } from 'node:fs';
import { deviceNumber } from './device-number.ts';

/** `/dev/watchdog` is an alias for the first watchdog, with its own device number and no sysfs attributes. */
const [legacyMajor, legacyMinor] = [10, 130];

/** WDIOF_CARDRESET in <linux/watchdog.h>. */
const cardReset = 0x20;

/** 0 if it is unknown. */
export function watchdogAttribute(device: string, name: 'timeout' | 'nowayout' | 'bootstatus'): number {
  try {
    const [major, minor] = deviceNumber(statSync(device, { bigint: true }).rdev);
    const isLegacy = major === legacyMajor && minor === legacyMinor;
    const directory = isLegacy ? '/sys/class/watchdog/watchdog0' : `/sys/dev/char/${major}:${minor}`;
    return Number(readFileSync(`${directory}/${name}`, 'utf8')) || 0;
  } catch {
    return 0;
  }
}

/** Only some hardware reports this, and `softdog` does not. */
export const hasCausedBoot = (device: string): boolean => (watchdogAttribute(device, 'bootstatus') & cardReset) !== 0;
