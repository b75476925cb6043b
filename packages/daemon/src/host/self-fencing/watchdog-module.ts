/** Loads the watchdog's driver. `modules-load.d` is no alternative, because some distributions blacklist `softdog`. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { runFile } from '@systole/machine/system/run-file';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';

const modprobeTimeoutMs = 30_000;
/** During a boot, udev may still be loading the driver of a hardware watchdog. */
const appearsWithinMs = 3000;
const pollMs = 100;

/** @returns Why the configured device is still missing, if it is. */
export async function loadWatchdogModule({
  watchdog,
  watchdogModule,
}: Pick<DaemonConfiguration, 'watchdog' | 'watchdogModule'>): Promise<string | undefined> {
  if (watchdog === undefined || existsSync(watchdog)) return undefined;
  if (watchdogModule === undefined) {
    for (let waitedMs = 0; waitedMs < appearsWithinMs && !existsSync(watchdog); waitedMs += pollMs) await sleep(pollMs);
    return existsSync(watchdog) ? undefined : `${watchdog} does not exist; load its driver, or set watchdog_module`;
  }
  const failure = `${watchdog} does not exist, and loading the kernel module ${watchdogModule}`;
  try {
    await runFile('modprobe', ['--', watchdogModule], { timeout: modprobeTimeoutMs });
  } catch (error) {
    const { stderr = '', message } = error as Error & { readonly stderr?: string };
    const advice = "install the kernel's extra modules, or give the machine a watchdog device; containers have none";
    return `${failure} failed (${stderr.trim() || message.trim()}); ${advice}`;
  }
  return existsSync(watchdog) ? undefined : `${failure} did not create it`;
}
