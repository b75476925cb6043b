/** The timeouts that `cluster init --watchdog` chooses, and the checks of a new node's watchdog. */
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { StatusReport } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { runFileSync } from '@systole/machine/system/run-file';

/** A shorter watchdog would reset a machine that is merely busy. */
const watchdogMinS = 5;
/** With the default grace period, this leaves the services of a node without quorum almost 5 s to stop. */
const defaultWatchdogS = 8;
/** The longest time for which a lost node may still believe that it has quorum: `suspect_max` of the default timing. */
const detectionS = 2;

export interface WatchdogTimeouts {
  readonly watchdogS: number;
  /** `fencing-watchdog-timeout`, which is how long a failover waits. */
  readonly fencingS: number;
}

/**
 * The watchdog must outlast a pause that the grace period allows. The other nodes wait twice as long, because a lost node
 * may feed its watchdog for one more timeout, and because `softdog` stands still while its machine is paused.
 */
export function watchdogTimeouts(graceMs?: number): WatchdogTimeouts {
  const watchdogS = graceMs === undefined ? defaultWatchdogS : Math.max(watchdogMinS, Math.ceil(graceMs / 1000));
  return { watchdogS, fencingS: 2 * watchdogS + detectionS };
}

export const resetWarning = (watchdogS: number): string =>
  `The watchdog lets Systole reset this machine: after ${watchdogS} s, if it hangs, or loses quorum and cannot stop its services.`;

/** Emulated hardware watchdogs stand still too, so this applies to every watchdog inside a virtual machine. */
export const suspensionNotes = (isVirtual: boolean): readonly string[] =>
  isVirtual
    ? [
        'The watchdog stands still while a virtual machine is suspended. After a longer pause, the node resets itself when it resumes,',
        'but its services run twice for a moment. Fencing through the hypervisor prevents that (docs/reference/guarantees.md).',
      ]
    : [];

const otherDevice = 'choose another with --watchdog-device';

const modprobeTimeoutMs = 30_000;

/**
 * Must be called before the daemon starts, because stopping it again would reset the machine. A driver publishes the flag
 * only once it is loaded, which does not arm it. If it cannot be loaded, `checkArmed` reports the daemon's explanation.
 */
export function checkDisarmable(device: string): void {
  if (!existsSync(device)) runFileSync('modprobe', ['--', 'softdog'], { stdio: 'ignore', timeout: modprobeTimeoutMs });
  const flag = `/sys/class/watchdog/${basename(device).replace(/^watchdog$/u, 'watchdog0')}/nowayout`;
  if (existsSync(flag) && readFileSync(flag, 'utf8').trim() === '1')
    throw new SystoleError(
      'refused',
      `${device} cannot be disarmed (nowayout), so stopping the daemon would reset this machine; load its driver with nowayout=0, or ${otherDevice}`,
    );
}

/** A driver may round the timeout up or ignore it. The other nodes would then take over too early. */
export function checkArmed({ selfFencing }: StatusReport, watchdogS: number): void {
  if (selfFencing?.watchdogProblem !== undefined) throw new SystoleError('refused', selfFencing.watchdogProblem);
  const { device = 'the watchdog', countdownS } = selfFencing?.watchdog ?? {};
  if (countdownS !== undefined && countdownS <= watchdogS) return;
  const problem =
    countdownS === undefined
      ? 'does not report its timeout, or stops when the daemon crashes'
      : `has a timeout of ${countdownS} s, which cannot be set to ${watchdogS} s`;
  throw new SystoleError('refused', `${device} ${problem}; ${otherDevice}`);
}
