/**
 * A child process that holds the watchdog device open and never writes to it. Linux feeds a watchdog when its last
 * descriptor is closed, so without a holder the death of the daemon would postpone a reset that peers count on.
 *
 * The holder outlives a crashed daemon. The next daemon finds it through a record in the run directory.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { sendSignal } from '@systole/linux/processes/killed-processes';
import { isOver, statOf } from '@systole/linux/processes/process-stat';
import { bootId } from '@systole/linux/system/boot';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import { replaceUnflushed } from '@systole/linux/system/replace-file';

/** How long to wait for a killed holder to exit, which normally takes about a millisecond. */
const exitWithinMs = 1000;
/** The longest time that every implementation of `sleep` accepts: 68 years. */
const foreverS = 2 ** 31 - 1;

/** The settings with which the device was opened, and the timeout that the driver reported. */
export interface ArmedWatchdog {
  readonly path: string;
  readonly wantedS: number | undefined;
  readonly countdownS: number | undefined;
}

export interface Holder extends ArmedWatchdog {
  readonly boot: string;
  readonly pid: number;
  readonly startTicks: string;
}

const recordIn = (run: string): string => join(run, 'watchdog-holder');

/** The holder that a previous daemon left behind without disarming the watchdog. It may have been killed since. */
export function previousHolder(run: string): Holder | undefined {
  const text = textOrEmpty(recordIn(run));
  const holder = text === '' ? undefined : (JSON.parse(text) as Holder);
  return holder?.boot === bootId() ? holder : undefined;
}

/** Returns undefined after reporting a `problem`. The watchdog also works without a holder. */
export function startHolder(
  run: string,
  file: number,
  armed: ArmedWatchdog,
  problem: (error: unknown) => void,
): Holder | undefined {
  let child: ChildProcess | undefined;
  try {
    child = spawn('sleep', [String(foreverS)], { stdio: ['ignore', 'ignore', 'ignore', file], detached: true });
    child.on('error', problem).unref();
    const { pid } = child;
    if (pid === undefined) return undefined;
    const holder = { ...armed, boot: bootId(), pid, startTicks: statOf(pid)?.startTicks ?? '' };
    replaceUnflushed(recordIn(run), JSON.stringify(holder));
    return holder;
  } catch (error) {
    child?.kill('SIGKILL'); // the next daemon could neither find it nor open the device
    problem(error);
    return undefined;
  }
}

/** Blocks until the holder has exited, because the device cannot be opened before that. */
export function stopHolder(run: string, { pid, startTicks }: Holder): void {
  if (!isOver(pid, startTicks)) sendSignal(pid, 'SIGKILL');
  const pause = new Int32Array(new SharedArrayBuffer(4));
  for (let waitedMs = 0; waitedMs < exitWithinMs && !isOver(pid, startTicks); waitedMs += 1)
    Atomics.wait(pause, 0, 0, 1);
  rmSync(recordIn(run), { force: true });
}
