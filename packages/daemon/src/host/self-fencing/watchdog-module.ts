/** Loads the watchdog's driver. `modules-load.d` is no alternative, because some distributions blacklist `softdog`. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { SystoleError } from '@systole/kernel';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';

const modprobeTimeoutMs = 30_000;

/** @throws SystoleError if the device is still missing. */
export async function loadWatchdogModule({ watchdog, watchdogModule }: DaemonConfiguration): Promise<void> {
  if (watchdog === undefined || watchdogModule === undefined || existsSync(watchdog)) return;
  const failure = `${watchdog} does not exist, and loading the kernel module ${watchdogModule}`;
  try {
    await promisify(execFile)('modprobe', ['--', watchdogModule], { timeout: modprobeTimeoutMs });
  } catch (error) {
    const { stderr = '', message } = error as Error & { readonly stderr?: string };
    const advice = "install the kernel's extra modules, or give the machine a watchdog device; containers have none";
    throw new SystoleError('failed', `${failure} failed (${stderr.trim() || message.trim()}); ${advice}`, {
      cause: error,
    });
  }
  if (!existsSync(watchdog)) throw new SystoleError('failed', `${failure} did not create it`);
}
