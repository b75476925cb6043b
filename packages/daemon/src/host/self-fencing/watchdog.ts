/**
 * The machine's watchdog device. While it is open it must be fed, or the machine resets. A node whose daemon hangs, or
 * that has lost quorum and cannot stop its services, therefore resets itself within a time that its peers know.
 *
 * Reading and setting the timeout requires ioctl (through the optional package koffi) or sysfs. Without either, the
 * driver's timeout applies but is unknown here, so no promise that depends on it is made.
 */
import { closeSync, constants, fstatSync, openSync, readFileSync, writeSync } from 'node:fs';
import { watchdogControl } from '@systole/linux/native/watchdog-control';
import { deviceNumber } from '@systole/linux/system/device-number';

/** `/dev/watchdog` is an alias for the first watchdog, with its own device number and no sysfs attributes. */
const [legacyMajor, legacyMinor] = [10, 130];

export class Watchdog {
  readonly path: string;
  /** The timeout in seconds, if known. */
  readonly countdownS: number | undefined;
  readonly #file: number;

  private constructor(path: string, file: number, countdownS: number | undefined) {
    this.path = path;
    this.#file = file;
    this.countdownS = countdownS;
  }

  /**
   * Opens and thereby arms the watchdog. The timeout is set to `wantedS` if possible; drivers may round it. @throws if
   * the device cannot be opened.
   */
  static async open(path: string, wantedS?: number): Promise<Watchdog> {
    const { calls: control } = await watchdogControl();
    const file = openSync(path, constants.O_WRONLY);
    if (wantedS !== undefined) control?.setCountdown(file, wantedS);
    // A watchdog that stops on close does not reset a node whose daemon has died, so nothing may rely on it.
    if (control?.stopsWhenClosed(file) === true) return new Watchdog(path, file, undefined);
    return new Watchdog(path, file, control?.countdownS(file) ?? countdownInSysfs(file));
  }

  feed(): void {
    writeSync(this.#file, '.');
  }

  /** Stops the watchdog for a graceful shutdown. Drivers built with `nowayout` keep running regardless. */
  disarm(): void {
    writeSync(this.#file, 'V');
    closeSync(this.#file);
  }
}

function countdownInSysfs(file: number): number | undefined {
  try {
    const text = readFileSync(`${sysfsPathOf(deviceNumber(fstatSync(file, { bigint: true }).rdev))}/timeout`, 'utf8');
    return Number(text) > 0 ? Number(text) : undefined;
  } catch {
    return undefined; // the kernel does not expose it
  }
}

const sysfsPathOf = ([major, minor]: readonly [number, number]): string =>
  major === legacyMajor && minor === legacyMinor ? '/sys/class/watchdog/watchdog0' : `/sys/dev/char/${major}:${minor}`;
