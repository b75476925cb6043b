/**
 * Runs the `status` action of this node's devices for a fencer that watches the power of a node (`fencing/power-watch.ts`), and
 * remembers a result that makes the `off` action redundant.
 */
import { elapsed, type Instant, sameName } from '@systole/kernel';
import type { FenceDevice } from '../contract/contract.ts';
import type { FencerContext } from '../contract/fencer-context.ts';
import type { Perform, PowerAnswer, PowerQuery, PowerState } from '../contract/message.ts';
import type { Catalog } from './catalog.ts';
import { canSplitReboot, reportsPower } from './device-effect.ts';
import { actionLimit, agentAction, type DeviceState, ownTimeoutMs } from './device.ts';
import type { JobResult, Jobs } from './jobs.ts';
import { statusCodes } from './target-queries.ts';

/** Enough for the DC to plan and request the fencing, and too short for a machine to boot and start resources. */
const offValidMs = 1000;
/** Fence agents print this line. The exit code is not enough, because interpreters exit with 2 on errors too. */
const offLine = /^Status: OFF$/m;

interface RunningQuery {
  readonly from: string;
  readonly query: PowerQuery;
  readonly config: FenceDevice;
  /** Whether the target has been a member, or has been heard, since the query began. */
  wasTargetAlive: boolean;
}

interface OffReading {
  readonly config: FenceDevice;
  readonly target: string;
  readonly at: Instant;
}

export class PowerQueries {
  readonly #context: FencerContext;
  readonly #catalog: Catalog;
  readonly #jobs: Jobs;
  readonly #answerOwn: (answer: PowerAnswer) => void;
  /** Running queries by job id. */
  readonly #running = new Map<string, RunningQuery>();
  #offReadings: readonly OffReading[] = [];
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
    this.#running.set(id, { from, query, config, wasTargetAlive: this.#context.isAlive(query.target) });
    const timeoutMs = ownTimeoutMs(config, 'status') ?? query.timeoutMs;
    const limit = actionLimit(config);
    this.#jobs.start(
      { id, device: config.id, limit, command, timeoutMs, delayMs: 0, tries: 1, goodCodes: statusCodes },
      this.#context.now,
    );
  }

  /** Returns false if the job is not a power query. */
  jobEnded({ id, outcome, exitCode, stdout }: JobResult): boolean {
    const asked = this.#running.get(id);
    if (asked === undefined) return false;
    this.#running.delete(id);
    const { from, query, config, wasTargetAlive } = asked;
    const state = outcome !== 'ok' ? 'unknown' : exitCode === 0 ? 'on' : 'off';
    const { target } = query;
    this.#offReadings = this.#offReadings.filter((one) => this.#isRecent(one) && !sameName(one.target, target));
    if (state === 'off' && offLine.test(stdout) && !wasTargetAlive)
      this.#offReadings = [...this.#offReadings, { config, target, at: this.#context.now }];
    this.#answer(from, query, state);
    return true;
  }

  membersChanged(): void {
    for (const running of this.#running.values())
      running.wasTargetAlive ||= this.#context.isAlive(running.query.target);
    this.#offReadings = this.#offReadings.filter(({ target }) => !this.#context.isAlive(target));
  }

  /**
   * Whether the device has just reported what its `off` action would confirm. That holds only for the single step of an operation:
   * readings of several power supplies are taken at different times. A reading is used once.
   */
  takeOffReading(device: DeviceState, { target, action, step, completes, delayMs }: Perform): boolean {
    const { config } = device;
    const isOff = this.hasOffReading(device, target);
    this.#offReadings = this.#offReadings.filter((one) => !sameName(one.target, target));
    if (!isOff || action === 'on' || step !== 1 || !completes || delayMs >= 0) return false;
    return canSplitReboot(config, this.#catalog.description(device)) && agentAction(config, 'status') === 'status';
  }

  hasOffReading({ config }: DeviceState, target: string): boolean {
    return this.#offReadings.some(
      (one) => one.config === config && sameName(one.target, target) && this.#isRecent(one),
    );
  }

  #isRecent({ at }: OffReading): boolean {
    return elapsed(at, this.#context.now) < offValidMs;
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
