/**
 * The machine's watchdog: while it is open it must be fed, else the machine resets. So a node whose daemon hangs, or has
 * lost quorum and cannot stop its services, goes down by itself, within a time that its peers know.
 *
 * Reads of its countdown and setting it take ioctl, hence the optional package koffi, or sysfs. Without both the countdown
 * stays the driver's and is not known here: then nothing that relies on it is promised.
 */
import { closeSync, constants, fstatSync, openSync, readFileSync, writeSync } from 'node:fs';
import { watchdogControl } from '@systole/linux/native/watchdog-control';
import { deviceNumber } from '@systole/linux/system/device-number';

/** `/dev/watchdog` is the first watchdog under a number of its own, without attributes. */
const [legacyMajor, legacyMinor] = [10, 130];

export class Watchdog {
  readonly path: string;
  /** Seconds from the last feeding to the reset, if they are known. */
  readonly countdownS: number | undefined;
  readonly #file: number;

  private constructor(path: string, file: number, countdownS: number | undefined) {
    this.path = path;
    this.#file = file;
    this.countdownS = countdownS;
  }

  /**
   * From here on the machine resets unless `feed` is called in time. The countdown is set to `wantedS` where that is
   * possible; drivers round. @throws if the device cannot be opened.
   */
  static async open(path: string, wantedS?: number): Promise<Watchdog> {
    const { calls: control } = await watchdogControl();
    const file = openSync(path, constants.O_WRONLY);
    if (wantedS !== undefined) control?.setCountdown(file, wantedS);
    // One that stops with the daemon does not reset a node whose daemon has died: nothing may rely on it.
    if (control?.stopsWhenClosed(file) === true) return new Watchdog(path, file, undefined);
    return new Watchdog(path, file, control?.countdownS(file) ?? countdownInSysfs(file));
  }

  feed(): void {
    writeSync(this.#file, '.');
  }

  /** Stops the countdown, for a daemon that leaves in order. Drivers built with `nowayout` go on all the same. */
  disarm(): void {
    writeSync(this.#file, 'V');
    closeSync(this.#file);
  }
}

function countdownInSysfs(file: number): number | undefined {
  try {
    const text = readFileSync(`${folderOf(deviceNumber(fstatSync(file, { bigint: true }).rdev))}/timeout`, 'utf8');
    return Number(text) > 0 ? Number(text) : undefined;
  } catch {
    return undefined; // a kernel without it
  }
}

const folderOf = ([major, minor]: readonly [number, number]): string =>
  major === legacyMajor && minor === legacyMinor ? '/sys/class/watchdog/watchdog0' : `/sys/dev/char/${major}:${minor}`;
