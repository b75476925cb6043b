/** Runs the `status` action of this node's devices for a fencer that watches the power of a node (`fencing/power-watch.ts`). */
import type { FencerContext } from '../contract/fencer-context.ts';
import type { PowerAnswer, PowerQuery, PowerState } from '../contract/message.ts';
import type { Catalog } from './catalog.ts';
import { reportsPower } from './device-effect.ts';
import { actionLimit, ownTimeoutMs } from './device.ts';
import type { JobResult, Jobs } from './jobs.ts';
import { statusCodes } from './target-queries.ts';

export class PowerQueries {
  readonly #context: FencerContext;
  readonly #catalog: Catalog;
  readonly #jobs: Jobs;
  readonly #answerOwn: (answer: PowerAnswer) => void;
  /** Running queries by job id. */
  readonly #running = new Map<string, { readonly from: string; readonly query: PowerQuery }>();
  #count = 0;

  constructor(context: FencerContext, catalog: Catalog, jobs: Jobs, answerOwn: (answer: PowerAnswer) => void) {
    this.#context = context;
    this.#catalog = catalog;
    this.#jobs = jobs;
    this.#answerOwn = answerOwn;
  }

  ask(from: string, query: PowerQuery): void {
    const device = this.#catalog.get(query.device);
    const command = device === undefined ? undefined : this.#catalog.command(device, 'status', query.target);
    if (device === undefined || command === undefined) {
      this.#answer(from, query, 'unknown');
      return;
    }
    const { config } = device;
    if (!reportsPower(config, this.#catalog.description(device))) {
      this.#answer(from, query, 'unsupported');
      return;
    }
    this.#count += 1;
    const id = `power/${this.#count}`;
    this.#running.set(id, { from, query });
    const timeoutMs = ownTimeoutMs(config, 'status') ?? query.timeoutMs;
    const limit = actionLimit(config);
    this.#jobs.start(
      { id, device: config.id, limit, command, timeoutMs, delayMs: 0, tries: 1, goodCodes: statusCodes },
      this.#context.now,
    );
  }

  /** Returns false if the job is not a power query. */
  jobEnded({ id, outcome, exitCode }: JobResult): boolean {
    const asked = this.#running.get(id);
    if (asked === undefined) return false;
    this.#running.delete(id);
    this.#answer(asked.from, asked.query, outcome !== 'ok' ? 'unknown' : exitCode === 0 ? 'on' : 'off');
    return true;
  }

  /** Cancels the queries of an operation whose answers are no longer needed. */
  abandon(operation: string): void {
    for (const [id, { query }] of this.#running) {
      if (query.operation !== operation) continue;
      this.#running.delete(id);
      this.#jobs.abandon(id, this.#context.now);
    }
  }

  /** Frees a device for fencing or a monitor, which must not queue behind a query that hangs. */
  yieldDevice(device: string): void {
    // Newest first, so that the end of a running query does not start one that is queued.
    for (const [id, { from, query }] of [...this.#running].toReversed()) {
      if (query.device !== device || !this.#running.delete(id)) continue;
      this.#jobs.abandon(id, this.#context.now);
      this.#answer(from, query, 'unknown');
    }
  }

  #answer(to: string, { operation, device }: PowerQuery, state: PowerState): void {
    const answer = { kind: 'powerAnswer', operation, device, state } as const;
    if (to === this.#context.self) this.#answerOwn(answer);
    else this.#context.send(to, answer);
  }
}
