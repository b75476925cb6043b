/**
 * One operation's access to systemd, within its timeout.
 *
 * systemd does not respond while it reloads, and closes its connections when it re-executes itself, as it does after every upgrade
 * of systemd or libc6. A call is therefore repeated until the operation has nearly timed out. Nothing assumes that a unit has stopped.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { stateDirectoryOf } from '../../src/ocf-values.ts';
import type { AgentCall } from '../../src/resident.ts';
import { type CallLimits, type Connection, isRefusal } from './bus.ts';
import { generalTimeoutMs, type Job } from './rules.ts';
import type { Unit } from './unit.ts';

/** Time to report the reason before the executor ends the operation. */
const reserveMaxMs = 2000;
/** A call that begins at the deadline still gets this long. */
const callMinMs = 250;
const pauseMinMs = 10;
const pauseMaxMs = 500;

export class NoResponse extends Error {}

export type JobMode = 'replace' | 'ignore-dependencies';

/** The result of a job as systemd names it, such as `done` or `dependency`, or why systemd has refused it. */
export type JobOutcome = { readonly result: string } | { readonly refusal: string };

export class Operation {
  readonly call: AgentCall;
  /** As configured. A repeated operation has less time. */
  readonly timeoutMs: number;
  readonly isRecurring: boolean;
  /** For a probe of a stopped resource that seems to be running: according to its `unit`, or its `check`. */
  readonly stray: string | undefined;
  readonly stateDirectory: string;
  readonly beganMs = performance.now();
  /** Waits end at this time, on the clock of `performance.now()`. */
  readonly deadlineMs: number;
  /** The exit reason. */
  reason: string | undefined;
  readonly #connect: () => Connection;
  readonly #lastCallMs: number;
  #pauseMs = pauseMinMs;

  constructor(call: AgentCall, connect: () => Connection) {
    const { environment } = call;
    this.call = call;
    this.#connect = connect;
    this.timeoutMs = Number(environment['SYSTOLE_TIMEOUT_MS'] ?? generalTimeoutMs);
    this.isRecurring = Number(environment['SYSTOLE_INTERVAL_MS'] ?? 0) !== 0;
    this.stray = environment['SYSTOLE_STRAY'];
    this.stateDirectory = stateDirectoryOf(environment);
    const reserveMs = Math.min(reserveMaxMs, this.timeoutMs / 10);
    this.deadlineMs = this.beganMs + Math.min(this.timeoutMs, call.remainingMs()) - reserveMs;
    this.#lastCallMs = this.deadlineMs + reserveMs / 2;
  }

  /** Sleeps with an increasing delay. Returns false instead if that would pass the deadline. */
  async pause(deadlineMs = this.deadlineMs): Promise<boolean> {
    const pauseMs = this.#pauseMs;
    if (performance.now() + pauseMs >= deadlineMs) return false;
    this.#pauseMs = Math.min(pauseMaxMs, 2 * pauseMs);
    await sleep(pauseMs, undefined, { signal: this.call.signal });
    return true;
  }

  /** For bookkeeping in /run, which may be full. That must not fail a monitor or a stop. */
  attempt(what: string, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.call.log(`cannot ${what}: ${(error as Error).message}`);
    }
  }

  resetPause(): void {
    this.#pauseMs = pauseMinMs;
  }

  /** Only a recurring monitor may reuse a snapshot. */
  unit(name: string): Promise<Unit> {
    return this.#query((bus, limits) => (this.isRecurring ? bus.unchangedOrNew(name, limits) : bus.unit(name, limits)));
  }

  units(names: readonly string[]): Promise<readonly Unit[]> {
    return Promise.all(names.map((name) => this.unit(name)));
  }

  activeState(name: string): Promise<string> {
    return this.#query((bus, limits) => bus.activeState(name, limits));
  }

  managerProperty<T>(name: string): Promise<T> {
    return this.#query((bus, limits) => bus.managerProperty<T>(name, limits));
  }

  async jobs(): Promise<readonly Job[]> {
    type Row = readonly [id: number, unit: string, type: string, state: string];
    const rows = await this.#query((bus, limits) => bus.manager<readonly Row[]>('ListJobs', '', [], limits));
    return rows.map(([, unit, type, state]) => ({ unit, type, state }));
  }

  /** Returns why systemd has refused, if it has. */
  async reload(): Promise<string | undefined> {
    const outcome = await this.#command((bus, { timeout }) => this.#within(timeout, bus.reload(), 'daemon-reload'));
    return 'refusal' in outcome ? outcome.refusal : undefined;
  }

  /** systemd refuses if the unit has no such process, which is no problem. */
  async signal(name: string, whom: 'all' | 'main' | 'control', signal: number): Promise<void> {
    await this.#command((bus, limits) => bus.manager('KillUnit', 'ssi', [name, whom, signal], limits));
  }

  /** Queues a stop without waiting for it. Returns why systemd has refused, if it has. */
  async queueStop(name: string, mode: JobMode = 'replace'): Promise<string | undefined> {
    const outcome = await this.#command((bus, limits) => bus.manager('StopUnit', 'ss', [name, mode], limits));
    return 'refusal' in outcome ? outcome.refusal : undefined;
  }

  /** Runs a job, and waits for its end. If `until` aborts first, the result is `pending` and the job continues. */
  async runJob(
    method: 'StartUnit' | 'StopUnit',
    name: string,
    mode: JobMode = 'replace',
    until?: AbortSignal,
  ): Promise<JobOutcome> {
    const outcome = await this.#command(async (bus, limits) => {
      // The signal may be delivered before the reply has been handled.
      const results = new Map<string, string>();
      let wake = (): void => undefined;
      const changed = (): void => wake();
      const removed = (job: string, result: string): void => {
        results.set(job, result);
        wake();
      };
      const signal = AbortSignal.any([this.call.signal, ...(until === undefined ? [] : [until])]);
      bus.on('jobRemoved', removed).on('closed', changed);
      signal.addEventListener('abort', changed);
      try {
        const job = await bus.manager<string>(method, 'ss', [name, mode], limits);
        while (!results.has(job) && !signal.aborted) {
          if (bus.isClosed) throw new Error('the connection was closed');
          await new Promise<void>((resolve) => (wake = resolve));
        }
        return results.get(job) ?? 'pending';
      } finally {
        bus.off('jobRemoved', removed).off('closed', changed);
        signal.removeEventListener('abort', changed);
      }
    });
    this.call.signal.throwIfAborted();
    return 'refusal' in outcome ? outcome : { result: outcome.value };
  }

  /** Waits for work that other operations share, without cancelling it. */
  async #within<T>(timeoutMs: number, work: Promise<T>, what: string): Promise<T> {
    const done = new AbortController();
    const late = sleep(timeoutMs, undefined, { signal: AbortSignal.any([this.call.signal, done.signal]) });
    try {
      return await Promise.race([work, late.then(() => Promise.reject(new Error(`${what} has not finished`)))]);
    } finally {
      done.abort();
    }
  }

  #command<T>(
    send: (bus: Connection, limits: CallLimits) => Promise<T>,
  ): Promise<{ readonly value: T } | { readonly refusal: string }> {
    return this.#query(async (bus, limits) => {
      try {
        return { value: await send(bus, limits) };
      } catch (error) {
        if (isRefusal(error)) return { refusal: error.message };
        throw error;
      }
    });
  }

  async #query<T>(send: (bus: Connection, limits: CallLimits) => Promise<T>): Promise<T> {
    const { signal } = this.call;
    for (;;) {
      signal.throwIfAborted();
      try {
        return await send(this.#connect(), {
          signal,
          timeout: Math.max(callMinMs, this.#lastCallMs - performance.now()),
        });
      } catch (error) {
        signal.throwIfAborted();
        if (!(await this.pause()))
          throw new NoResponse(`systemd is not responding: ${(error as Error).message}`, { cause: error });
      }
    }
  }
}

/** Why a job has not succeeded. Undefined if it has. */
export function jobProblem(outcome: JobOutcome): string | undefined {
  if ('refusal' in outcome) return outcome.refusal;
  return ['done', 'skipped'].includes(outcome.result)
    ? undefined
    : (jobProblems[outcome.result] ?? `its job ended with the result "${outcome.result}"`);
}

const jobProblems: Readonly<Record<string, string>> = {
  failed: 'it failed',
  dependency: 'a dependency failed',
  canceled: 'its job was cancelled',
  timeout: 'its job timed out',
  assert: 'an assertion failed',
  pending: 'its job has not finished',
};
