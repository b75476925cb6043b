/** Runs tasks, each in a process of its own (`task.ts`), so that a hung disk or a crash cannot affect the daemon. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { printable } from '@systole/kernel';
import type { Preparation, Prepared } from '@systole/procedures/preparation-task';
import type { Task } from '@systole/procedures/task';
import { runFile, type RunFailure } from './system/run-file.ts';

/** A query only reads a few files. */
const queryTimeoutMs = 30_000;

interface TaskPlaces {
  /** The directory that contains all packages. */
  readonly packages: string;
  readonly socket: string;
  /** The daemon's directory in `/run`. */
  readonly run: string;
  readonly state: string;
}

export class TaskRunner {
  readonly #places: TaskPlaces;

  constructor(places: TaskPlaces) {
    this.#places = places;
  }

  /** Runs a task that only reads. @throws Error with the task's message. */
  async query<Result>(task: Task, timeoutMs = queryTimeoutMs): Promise<Result> {
    return JSON.parse(await this.#run([], task, timeoutMs)) as Result;
  }

  /**
   * Runs a task of a procedure, for as long as it takes. The lock makes it wait for one that an earlier daemon has left running.
   *
   * @returns Its result, as JSON.
   * @throws Error with the task's message.
   */
  async execute(task: Task): Promise<string> {
    return await this.#run(['flock', '--close', join(this.#places.run, 'task.lock')], task, 0);
  }

  /**
   * Prepares this node for a database. The lock makes it wait for a preparation that an earlier daemon has left running.
   *
   * @throws Error with the task's message.
   */
  async prepare(input: Preparation, timeoutMs: number, signal: AbortSignal): Promise<Prepared> {
    const lock = ['flock', '--no-fork', join(this.#places.run, `prepare-${input.resource}.lock`)];
    return JSON.parse(await this.#run(lock, { name: 'database-prepare', input }, timeoutMs, signal)) as Prepared;
  }

  /** Runs a task of the backups. Those with the same lock take turns. @throws Error with the task's message. */
  async backUp(task: Task, lock: string, timeoutMs: number, signal: AbortSignal): Promise<unknown> {
    const prefix = ['flock', '--no-fork', join(this.#places.run, `backup-${lock}.lock`)];
    return JSON.parse(await this.#run(prefix, task, timeoutMs, signal));
  }

  /** Input and output use pipes, because they may contain secrets. */
  async #run(prefix: readonly string[], task: Task, timeout: number, signal?: AbortSignal): Promise<string> {
    const { packages, socket, state } = this.#places;
    const script = ['src', 'bin'].map((directory) => join(packages, 'machine', directory, 'task.js')).find(existsSync);
    const [program, ...args] = [...prefix, process.execPath, '--', script ?? ''];
    const { PATH, HA_RSCTMP } = process.env;
    const running = runFile(program, args, { env: { PATH, HA_RSCTMP }, timeout, signal });
    running.child.stdin
      ?.on('error', () => running.child.kill())
      .end(JSON.stringify({ task, socket, state, agents: join(packages, 'ra', 'agents') }));
    try {
      return (await running).stdout;
    } catch (error) {
      const { stderr = '', killed, message: failure } = error as RunFailure;
      const message = killed === true ? `it has not finished within ${timeout / 1000} s` : failure;
      throw new Error(printable(stderr.trim().replaceAll('\n', '; ') || message), { cause: error });
    }
  }
}
