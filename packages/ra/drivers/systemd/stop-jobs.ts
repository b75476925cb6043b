/** Runs systemd's stop jobs for one service, also while systemd is stopping the cluster's daemon. */
import { setTimeout as sleep } from 'node:timers/promises';
import { jobProblem, type Operation } from './operation.ts';
import { stopsToRelease } from './rules.ts';
import type { Unit } from './unit.ts';

/** During a system shutdown, a stop that has not begun after this time is assumed to wait for the daemon. */
const shutdownTimeoutMs = 3000;
/** How often a stop that has not finished is checked for that. The interval doubles up to the maximum. */
const checkMinMs = 20;
const checkMaxMs = 200;

export class StopJobs {
  readonly #op: Operation;
  readonly #service: readonly Unit[];
  /** Why the last job has not succeeded. */
  problem: string | undefined;

  constructor(op: Operation, service: readonly Unit[]) {
    this.#op = op;
    this.#service = service;
  }

  /** Stops units, and waits at most until the deadline. The jobs continue after that. Returns whether all have succeeded. */
  async run(names: readonly string[], deadlineMs: number): Promise<boolean> {
    const waiting = new AbortController();
    const jobs = Promise.all(names.map((name) => this.#op.runJob('StopUnit', name, 'replace', waiting.signal)));
    const ended = Promise.allSettled([jobs]).then(() => true);
    try {
      for (let checkMs = checkMinMs; ; checkMs = Math.min(checkMaxMs, 2 * checkMs)) {
        if ((await Promise.race([ended, sleep(checkMs, false)])) || performance.now() >= deadlineMs) break;
        await this.release();
      }
    } finally {
      waiting.abort();
    }
    this.problem = (await jobs).map(jobProblem).find((problem) => problem !== undefined);
    return this.problem === undefined;
  }

  /** Stops units without waiting. */
  async queue(names: readonly string[]): Promise<void> {
    const refusals = await Promise.all(names.map((name) => this.#op.queueStop(name)));
    this.problem = refusals.find((refusal) => refusal !== undefined);
    await this.release();
  }

  /** Releases the queued stops that would otherwise deadlock. Call it regularly while waiting. */
  async release(): Promise<void> {
    const op = this.#op;
    const isOverdue =
      performance.now() - op.beganMs >= shutdownTimeoutMs && (await op.managerProperty('SystemState')) === 'stopping';
    for (const name of stopsToRelease(this.#service, await op.jobs(), isOverdue))
      await op.queueStop(name, 'ignore-dependencies');
  }
}
