/**
 * A machine: power, clocks, a disk, and the processes that its daemon started.
 *
 * What outlives what: the daemon's death leaves processes and services; the loss of power leaves only the disk. While
 * the machine is paused (a frozen virtual machine, a starved host) nothing on it happens, and what was due happens on
 * waking. Its monotonic clock runs up to 200 ppm fast or slow; its wall clock can be set wrong.
 */
import type { ProcessEnded, ProcessGone, StartProcess } from '@systole/kernel';
import { epoch } from '@systole/kernel';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Disk } from './disk.ts';

/** 2026-01-01, so that histories have plausible dates. */
export const WALL_ORIGIN = 1_767_225_600_000;

/** Further ahead than any run: a node that has stopped asks to be woken then. */
const NEVER_MS = 1e12;

export type Power = 'on' | 'off' | 'booting';

/** A process as the program in it sees it. */
export interface RunningProcess {
  /** Does it after so long, if the process still runs and the machine is awake then. */
  readonly later: (delayMs: number, run: () => void) => void;
  readonly isOver: () => boolean;
  readonly exit: (code: number, stdout: string, stderr: string) => void;
}

export interface Program {
  readonly ignoresTerm: boolean;
  /** It was ended from outside, half done. */
  readonly interrupt: () => void;
  /** While this is true no signal ends it. */
  readonly isStuck?: (() => boolean) | undefined;
  /** Goes on until it exits or is ended. */
  readonly run: (process: RunningProcess) => void;
}

/** Begins what a machine's daemon has asked for. */
export type Programs = (machine: Machine, effect: StartProcess) => Program;

interface Process {
  readonly id: string;
  readonly startedAt: number;
  readonly interrupt: () => void;
  readonly ignoresTerm: boolean;
  readonly isStuck: () => boolean;
  readonly report: (news: ProcessEnded | ProcessGone) => void;
  /** `reported`: the daemon that killed it knows that it is stuck. */
  killed: 'no' | 'waiting' | 'reported';
  over: boolean;
  readonly result: (outcome: ProcessEnded['outcome'], stdout: string, stderr: string) => ProcessEnded;
}

/** As on a real host: so long after SIGKILL a process is reported as stuck, and so often it is looked for afterwards. */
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
  readonly #whenAwake: (() => void)[] = [];
  #bootedAt = 0;
  #pausedUntil = 0;
  /** The length of all pauses up to `#pausedUntil`. */
  #pausedMs = 0;
  /** Parts per million by which the monotonic clock is fast. */
  #ppm = 0;
  #wallStep = 0;
  power: Power = 'off';
  /** Counts boots; part of what a daemon compares to know that it has rebooted. */
  boots = 0;

  constructor({ id, name, events, disk, programs }: MachineParts) {
    this.id = id;
    this.name = name;
    this.disk = disk;
    this.#events = events;
    this.#programs = programs;
  }

  // --- clocks -----------------------------------------------------------------------------------------------------

  /** Milliseconds since its last boot by its own clock; 1000 at boot, so that zero is never now. */
  monotonic(): number {
    const since = this.#events.now - this.#bootedAt;
    return 1000 + since + Math.floor((since * this.#ppm) / 1_000_000);
  }

  wall(): number {
    return WALL_ORIGIN + this.#events.now + this.#wallStep;
  }

  /** The first true time at which the monotonic clock shows at least `at`; infinite for what is years away. */
  trueTime(at: number): number {
    if (at > NEVER_MS) return Infinity;
    const since = at - 1000;
    let time = this.#bootedAt + Math.floor(since / (1 + this.#ppm / 1_000_000));
    while (1000 + (time - this.#bootedAt) + Math.floor(((time - this.#bootedAt) * this.#ppm) / 1_000_000) < at)
      time += 1;
    return time;
  }

  stepWallClock(byMs: number): void {
    this.#wallStep += byMs;
  }

  /** The operator sets it right. */
  setWallClock(): void {
    this.#wallStep = 0;
  }

  /** Takes effect at the next boot, so that no clock jumps. */
  nextPpm = 0;

  /** Versions of the wire protocol that its program speaks from the next start of the daemon on; absent: as shipped. */
  protocol: { readonly min: number; readonly max: number } | undefined;

  /** The machine is starved: each turn of its daemon comes up to so many milliseconds late. */
  lagMs = 0;
  /** How long a submission takes from the daemon's main thread to its messaging thread. */
  submitDelayMs = 0;

  // --- power and pauses -------------------------------------------------------------------------------------------

  boot(): void {
    this.power = 'on';
    this.boots += 1;
    this.#bootedAt = this.#events.now;
    this.#ppm = this.nextPpm;
    this.#pausedUntil = 0;
  }

  powerOff(): void {
    this.power = 'off';
    this.#whenAwake.length = 0;
    this.disk.abandon();
    for (const process of this.#processes.values()) process.over = true;
    this.#processes.clear();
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

  get isPaused(): boolean {
    return this.#pausedUntil > this.#events.now;
  }

  #pauseLeftMs(): number {
    return Math.max(0, this.#pausedUntil - this.#events.now);
  }

  /** True time without the pauses. */
  #runningMs(): number {
    return this.#events.now - this.#pausedMs + this.#pauseLeftMs();
  }

  resume(): void {
    this.#pausedMs -= this.#pauseLeftMs();
    this.#pausedUntil = this.#events.now;
    for (const run of this.#whenAwake.splice(0)) run();
  }

  /** Runs it now, or in order when the machine wakes up. */
  whenAwake(run: () => void): void {
    if (this.isPaused) this.#whenAwake.push(run);
    else run();
  }

  // --- processes --------------------------------------------------------------------------------------------------

  /** Ids of processes that are still running, also those of earlier daemons. */
  get processes(): readonly string[] {
    return [...this.#processes.keys()];
  }

  /** Starts what the daemon asked for. `ended` is called unless the machine loses its power first. */
  start(effect: StartProcess, report: (news: ProcessEnded | ProcessGone) => void): void {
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
    const process: Process = {
      id,
      startedAt,
      interrupt,
      ignoresTerm,
      isStuck,
      report,
      result,
      killed: 'no',
      over: false,
    };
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
    // Only a restarted daemon kills what was reported as stuck before, and it needs its own report.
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
    const ended = (): ProcessEnded => process.result(outcome, '', 'ended from outside');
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

  #finish(process: Process, news: ProcessEnded | ProcessGone): void {
    if (process.over) return;
    process.over = true;
    this.#processes.delete(process.id);
    process.report(news);
  }
}
