/**
 * A machine: power, clocks, a disk, and the processes that its daemon started.
 *
 * Processes and services survive a daemon crash; only the disk survives a power loss. While the machine is paused (a
 * frozen virtual machine, a starved host), nothing runs on it, and whatever became due runs when it resumes. Its
 * monotonic clock drifts by up to 200 ppm, and its wall clock can be wrong.
 */
import type { ProcessEnded, ProcessGone, StartProcess } from '@systole/kernel';
import { epoch } from '@systole/kernel';
import type { SavedResource } from '@systole/lrm';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Disk } from './disk.ts';
import { WatchdogDevice } from './watchdog-device.ts';

/** 2026-01-01, so that histories have plausible dates. */
export const WALL_ORIGIN = 1_767_225_600_000;

/** Later than the end of any run. A stopped node sets its timer beyond this. */
const NEVER_MS = 1e12;

export type Power = 'on' | 'off' | 'booting';

/** A process, as seen by the program that runs in it. */
export interface RunningProcess {
  /** Calls `run` after the delay, provided that the process is still running; a pause defers the call. */
  readonly later: (delayMs: number, run: () => void) => void;
  readonly isOver: () => boolean;
  readonly exit: (code: number, stdout: string, stderr: string) => void;
}

export interface Program {
  readonly ignoresTerm: boolean;
  /** Called when the process is killed before it has finished. */
  readonly interrupt: () => void;
  /** While this returns true, no signal can kill the process. */
  readonly isStuck?: (() => boolean) | undefined;
  /** Runs until the program exits or is killed. */
  readonly run: (process: RunningProcess) => void;
}

/** Creates the program that a machine's daemon has asked to start. */
export type Programs = (machine: Machine, effect: StartProcess) => Program;

interface Process {
  readonly id: string;
  readonly interrupt: () => void;
  readonly ignoresTerm: boolean;
  readonly isStuck: () => boolean;
  readonly report: (event: ProcessEnded | ProcessGone) => void;
  /** `reported`: the daemon that sent the signal has been notified that the process is stuck. */
  killed: 'no' | 'waiting' | 'reported';
  over: boolean;
  readonly result: (outcome: ProcessEnded['outcome'], stdout: string, stderr: string) => ProcessEnded;
}

/** As in production: how long after SIGKILL a process is reported as stuck, and how often it is polled afterwards. */
const STUCK_AFTER_MS = 500;
const STUCK_POLL_MS = 200;

export interface MachineParts {
  readonly id: number;
  readonly name: string;
  readonly events: EventQueue;
  readonly disk: Disk;
  readonly programs: Programs;
}

export class Machine {
  readonly id: number;
  readonly name: string;
  readonly disk: Disk;
  readonly #events: EventQueue;
  readonly #programs: Programs;
  readonly #processes = new Map<string, Process>();
  /** The executor's files in `/run`, by resource. */
  readonly #runFiles = new Map<string, SavedResource>();
  readonly #whenAwake: (() => void)[] = [];
  #bootedAt = 0;
  #pausedUntil = 0;
  /** The total duration of all pauses up to `#pausedUntil`. */
  #pausedMs = 0;
  #suspendedUntil = 0;
  /** The last period in which the monotonic clock stood still. */
  #clockStop = { from: 0, until: 0 };
  /** Drift of the monotonic clock in parts per million; positive if it runs fast. */
  #ppm = 0;
  #wallStep = 0;
  power: Power = 'off';
  /** The number of boots. A daemon compares it to detect a reboot. */
  boots = 0;
  watchdog: WatchdogDevice;

  constructor({ id, name, events, disk, programs }: MachineParts) {
    this.id = id;
    this.name = name;
    this.disk = disk;
    this.#events = events;
    this.#programs = programs;
    this.watchdog = new WatchdogDevice(events);
  }

  // --- clocks ---

  /**
   * Milliseconds since the last boot by the machine's own clock. It starts at 1000, so that zero is always in the past.
   */
  monotonic(trueTime = this.#events.now): number {
    const { from, until } = this.#clockStop;
    const since = trueTime - this.#bootedAt - (trueTime > from ? Math.min(trueTime, until) - from : 0);
    return 1000 + since + Math.floor((since * this.#ppm) / 1_000_000);
  }

  wall(): number {
    return WALL_ORIGIN + this.#events.now + this.#wallStep;
  }

  /** The earliest true time at which the monotonic clock shows at least `at`; infinite if that is years away. */
  trueTime(at: number): number {
    if (at > NEVER_MS) return Infinity;
    const since = at - 1000;
    let time = this.#bootedAt + Math.floor(since / (1 + this.#ppm / 1_000_000));
    if (time > this.#clockStop.from) time += this.#clockStop.until - this.#clockStop.from;
    while (this.monotonic(time) < at) time += 1;
    return time;
  }

  stepWallClock(byMs: number): void {
    this.#wallStep += byMs;
  }

  /** Corrects the wall clock, as an operator would. */
  setWallClock(): void {
    this.#wallStep = 0;
  }

  /** The drift from the next boot on. Changing it earlier would make the clock jump. */
  nextPpm = 0;

  /** The wire protocol versions that the daemon supports from its next start; undefined for the production versions. */
  protocol: { readonly min: number; readonly max: number } | undefined;

  /** CPU starvation: each turn of the daemon is delayed by up to this many milliseconds. */
  lagMs = 0;
  /** How long a submission takes from the daemon's main thread to its messaging thread. */
  submitDelayMs = 0;

  // --- power and pauses ---

  boot(): void {
    this.power = 'on';
    this.boots += 1;
    this.watchdog = new WatchdogDevice(this.#events);
    this.#bootedAt = this.#events.now;
    this.#ppm = this.nextPpm;
    this.#pausedUntil = 0;
    this.#suspendedUntil = 0;
    this.#clockStop = { from: 0, until: 0 };
  }

  powerOff(): void {
    this.power = 'off';
    this.#whenAwake.length = 0;
    this.disk.abandon();
    for (const process of this.#processes.values()) process.over = true;
    this.#processes.clear();
    this.#runFiles.clear();
  }

  pause(durationMs: number): void {
    this.#pausedMs += Math.max(0, durationMs - this.#pauseLeftMs());
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#events.now + durationMs);
    const boots = this.boots;
    this.#events.at(this.#pausedUntil, () => {
      if (this.boots === boots && this.power === 'on' && !this.isPaused)
        for (const run of this.#whenAwake.splice(0)) run();
    });
  }

  /** A pause that the watchdog does not count. */
  suspend(durationMs: number, stopsClock: boolean): void {
    if (this.isPaused) return;
    const { now } = this.#events;
    this.pause(durationMs);
    this.#suspendedUntil = now + durationMs;
    if (!stopsClock) return;
    this.#bootedAt += this.#clockStop.until - this.#clockStop.from;
    this.#clockStop = { from: now, until: now + durationMs };
  }

  get isSuspended(): boolean {
    return this.#suspendedUntil > this.#events.now;
  }

  get isPaused(): boolean {
    return this.#pausedUntil > this.#events.now;
  }

  #pauseLeftMs(): number {
    return Math.max(0, this.#pausedUntil - this.#events.now);
  }

  /** True time, excluding pauses. */
  #runningMs(): number {
    return this.#events.now - this.#pausedMs + this.#pauseLeftMs();
  }

  resume(): void {
    this.#pausedMs -= this.#pauseLeftMs();
    this.#pausedUntil = this.#events.now;
    this.#suspendedUntil = 0;
    this.#clockStop.until = Math.min(this.#clockStop.until, this.#events.now);
    for (const run of this.#whenAwake.splice(0)) run();
  }

  /** Calls `run` now or, if the machine is paused, in order when it resumes. */
  whenAwake(run: () => void): void {
    if (this.isPaused) this.#whenAwake.push(run);
    else run();
  }

  // --- files in /run ---

  /** A deep copy, as read from a file, that shares nothing with the daemon that wrote it. */
  get savedResources(): readonly SavedResource[] {
    return JSON.parse(JSON.stringify([...this.#runFiles.values()])) as readonly SavedResource[];
  }

  saveResource(resource: string, saved: SavedResource | undefined): void {
    if (saved === undefined) this.#runFiles.delete(resource);
    else this.#runFiles.set(resource, saved);
  }

  // --- processes ---

  /** The ids of all running processes, including those started by earlier daemons. */
  get processes(): readonly string[] {
    return [...this.#processes.keys()];
  }

  /** Starts a process. `report` is called when it exits, unless the machine loses power first. */
  start(effect: StartProcess, report: (event: ProcessEnded | ProcessGone) => void): void {
    const startedAt = this.#events.now;
    const startedWall = epoch(this.wall());
    const result: Process['result'] = (outcome, stdout, stderr) => ({
      type: 'processEnded',
      id: effect.id,
      outcome,
      stdout,
      stderr,
      startedAt: startedWall,
      durationMs: this.#events.now - startedAt,
    });
    const { ignoresTerm, interrupt, run, isStuck = () => false } = this.#programs(this, effect);
    const { id } = effect;
    const process: Process = { id, interrupt, ignoresTerm, isStuck, report, result, killed: 'no', over: false };
    this.#processes.set(id, process);
    const later = (delayMs: number, act: () => void): void => this.#later(process, delayMs, act);
    run({
      later,
      isOver: () => process.over,
      exit: (code, stdout, stderr) => this.#finish(process, result({ type: 'exited', code }, stdout, stderr)),
    });
    // As on a real host, a pause does not count towards the timeout.
    const deadline = this.#runningMs() + effect.timeoutMs;
    const check = (): void => {
      if (this.#runningMs() < deadline) later(deadline - this.#runningMs(), check);
      else if (!process.ignoresTerm) this.#end(process, { type: 'timedOut' });
      else later(effect.killAfterMs, () => this.#end(process, { type: 'timedOut' }));
    };
    later(effect.timeoutMs, check);
  }

  kill(id: string, signal: 'SIGTERM' | 'SIGKILL'): void {
    const process = this.#processes.get(id);
    if (process === undefined || (signal === 'SIGTERM' && process.ignoresTerm)) return;
    // Only a restarted daemon kills a process that was already reported as stuck, and it needs its own report.
    if (process.killed === 'reported') process.killed = 'no';
    this.#later(process, 1, () => this.#end(process, { type: 'signalled', signal }));
  }

  #later(process: Process, delayMs: number, act: () => void): void {
    this.#events.after(delayMs, () => {
      if (!process.over) this.whenAwake(() => (process.over ? undefined : act()));
    });
  }

  #end(process: Process, outcome: ProcessEnded['outcome']): void {
    if (process.over || process.killed !== 'no') return;
    process.killed = 'waiting';
    const ended = (): ProcessEnded => process.result(outcome, '', 'killed');
    const poll = (): void => {
      if (process.isStuck()) {
        this.#later(process, STUCK_POLL_MS, poll);
        return;
      }
      process.interrupt();
      this.#finish(process, process.killed === 'reported' ? { type: 'processGone', id: process.id } : ended());
    };
    poll();
    if (process.over) return;
    this.#later(process, STUCK_AFTER_MS, () => {
      process.killed = 'reported';
      process.report({ ...ended(), stuckPids: [1] });
    });
  }

  #finish(process: Process, event: ProcessEnded | ProcessGone): void {
    if (process.over) return;
    process.over = true;
    this.#processes.delete(process.id);
    process.report(event);
  }
}
