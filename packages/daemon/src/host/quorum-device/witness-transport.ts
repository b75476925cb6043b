/** The base class of the witness transports: the timer for `WitnessConnection` and the dispatch of its effects. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterKey, EngineStatus } from '@systole/messaging';
import {
  type DiskAnswer,
  type HttpAnswer,
  type WitnessCore,
  WitnessConnection,
  type WitnessConnectionEffect,
  witnessReleaseMs,
} from '@systole/node';
import { Alarm, systemClock } from '@systole/linux/system/clock';
import type { QuorumDeviceTransport, QuorumDeviceEvents } from './device-transport.ts';

/** A witness is reported as unusable after this long without a successful request. */
const unusableAfterMs = 5000;
const releasePollMs = 10;

export abstract class WitnessTransport<
  Request extends object,
  Answer extends DiskAnswer | HttpAnswer,
> implements QuorumDeviceTransport {
  readonly #voter: WitnessConnection<Request, Answer>;
  readonly #events: QuorumDeviceEvents;
  readonly #alarm = new Alarm(() => this.#execute(this.#voter.tick(systemClock.now())));
  #isClosed = false;
  /** Runs from the first request that has not succeeded. */
  readonly #unusable = new Alarm(() => this.#reportProblem(this.#lastFailure ?? 'no response'));
  #isFailing = false;
  #lastFailure: string | undefined;
  #problem: string | undefined;

  constructor(core: WitnessCore<Request, Answer>, events: QuorumDeviceEvents) {
    this.#voter = new WitnessConnection(core);
    this.#events = events;
  }

  /** Starts a request. The reply must be passed to `answered`, however late it is. */
  protected abstract ask(request: Request): void;

  protected answered(answer: Answer): void {
    if (this.#isClosed) return;
    this.#lastFailure = answer.type === 'failed' ? answer.problem : undefined;
    const effects = this.#voter.answered(answer, systemClock.now());
    if (answer.type !== 'failed') {
      this.#isFailing = false;
      this.#unusable.clear();
      this.#reportProblem(this.#voter.problem);
    }
    this.#execute(effects);
  }

  #send(request: Request): void {
    if (!this.#isFailing) this.#unusable.set(unusableAfterMs);
    this.#isFailing = true;
    this.ask(request);
  }

  #reportProblem(problem: string | undefined): void {
    if (problem !== this.#problem) this.#events.problemChanged(problem);
    this.#problem = problem;
  }

  update(status: EngineStatus): void {
    const effects = this.#voter.update(status, systemClock.now());
    if (effects !== undefined) this.#execute(effects);
  }

  useKeys(_keys: readonly ClusterKey[]): void {
    // Witnesses do not use the cluster keys.
  }

  async released(): Promise<void> {
    const deadline = systemClock.now() + witnessReleaseMs;
    while (this.#voter.isReleasing(systemClock.now()) && systemClock.now() < deadline) await sleep(releasePollMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#alarm.clear();
    this.#unusable.clear();
  }

  #execute(effects: readonly WitnessConnectionEffect<Request>[]): void {
    for (const effect of effects) {
      if (effect.type === 'ask') this.#send(effect.request);
      else if (effect.type === 'told') this.#events.voteChanged(effect.vote, effect.reason);
      else this.#events.give(effect);
    }
    const wakeAt = this.#voter.wakeAt();
    if (wakeAt === undefined) this.#alarm.clear();
    else this.#alarm.set(wakeAt - systemClock.now());
  }
}
