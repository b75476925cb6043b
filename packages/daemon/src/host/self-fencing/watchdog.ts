/**
 * The machine's watchdog device. While it is open it must be fed, or the machine resets. A node whose daemon hangs, or
 * that has lost quorum and cannot stop its services, therefore resets itself within a time that its peers know.
 *
 * Only `feed` may restart a running countdown, but Linux also restarts it when the device is closed or opened. A holder
 * process therefore keeps the device open if the daemon dies, and the next daemon does not open it until its first feed.
 *
 * If the driver does not report its timeout, no promise that depends on it is made.
 */
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { type WatchdogControl, watchdogControl } from '@systole/linux/native/watchdog-control';
import { watchdogAttribute } from '@systole/linux/system/watchdog-status';
import { type Holder, previousHolder, startHolder, stopHolder } from './watchdog-holder.ts';

export interface WatchdogOptions {
  readonly path: string;
  /** The timeout to set, if possible. Drivers may round it. */
  readonly wantedS: number | undefined;
  /** The run directory. */
  readonly run: string;
  /** Called if no holder can be started. */
  readonly problem: (error: unknown) => void;
}

export class Watchdog {
  readonly #options: WatchdogOptions;
  readonly #control: WatchdogControl;
  #holder: Holder | undefined;
  #countdownS: number | undefined;
  #file: number | undefined;

  private constructor(options: WatchdogOptions, control: WatchdogControl) {
    this.#options = options;
    this.#control = control;
    const previous = previousHolder(options.run);
    this.#holder = previous;
    if (previous?.path === options.path && previous.wantedS === options.wantedS) this.#countdownS = previous.countdownS;
    else this.#descriptor();
  }

  /**
   * Arms the watchdog, unless a previous daemon left it armed with the same settings. @throws if the device cannot be
   * opened.
   */
  static async open(options: WatchdogOptions): Promise<Watchdog> {
    return new Watchdog(options, await watchdogControl());
  }

  /** The timeout in seconds, if known. */
  get countdownS(): number | undefined {
    return this.#countdownS;
  }

  feed(): void {
    writeSync(this.#descriptor(), '.');
  }

  /** Stops the watchdog for a graceful shutdown. Drivers built with `nowayout` keep running regardless. */
  disarm(): void {
    const file = this.#descriptor();
    this.#stopHolder();
    writeSync(file, 'V');
    closeSync(file);
  }

  /** Opens the device on first use, which restarts the countdown. */
  #descriptor(): number {
    if (this.#file !== undefined) return this.#file;
    const { path, wantedS, run, problem } = this.#options;
    const control = this.#control;
    this.#stopHolder();
    const file = openSync(path, constants.O_WRONLY);
    this.#file = file;
    if (wantedS !== undefined) control.setCountdown(file, wantedS);
    // A watchdog that stops on close does not reset a node whose processes have died, so nothing may rely on it.
    this.#countdownS = control.stopsWhenClosed(file)
      ? undefined
      : (control.countdownS(file) ?? (watchdogAttribute(path, 'timeout') || undefined));
    this.#holder = startHolder(run, file, { path, wantedS, countdownS: this.#countdownS }, problem);
    return file;
  }

  #stopHolder(): void {
    if (this.#holder !== undefined) stopHolder(this.#options.run, this.#holder);
    this.#holder = undefined;
  }
}
