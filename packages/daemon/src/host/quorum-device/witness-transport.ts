/** The base class of the witness transports: the timer for `WitnessConnection` and the dispatch of its effects. */
import type { ClusterKey, EngineStatus } from '@systole/messaging';
import { type WitnessCore, WitnessConnection, type WitnessConnectionEffect } from '@systole/node';
import { Alarm, systemClock } from '@systole/linux/system/clock';
import type { QuorumDeviceTransport, QuorumDeviceEvents } from './device-transport.ts';

export abstract class WitnessTransport<Request extends object, Answer> implements QuorumDeviceTransport {
  readonly #voter: WitnessConnection<Request, Answer>;
  readonly #events: QuorumDeviceEvents;
  readonly #alarm = new Alarm(() => this.#execute(this.#voter.tick(systemClock.now())));
  #isClosed = false;

  constructor(core: WitnessCore<Request, Answer>, events: QuorumDeviceEvents) {
    this.#voter = new WitnessConnection(core);
    this.#events = events;
  }

  /** Starts a request. The reply must be passed to `answered`, however late it is. */
  protected abstract ask(request: Request): void;

  protected answered(answer: Answer): void {
    if (!this.#isClosed) this.#execute(this.#voter.answered(answer, systemClock.now()));
  }

  update(status: EngineStatus): void {
    const effects = this.#voter.update(status, systemClock.now());
    if (effects !== undefined) this.#execute(effects);
  }

  useKeys(_keys: readonly ClusterKey[]): void {
    // Witnesses do not use the cluster keys.
  }

  close(): void {
    this.#isClosed = true;
    this.#alarm.clear();
  }

  #execute(effects: readonly WitnessConnectionEffect<Request>[]): void {
    for (const effect of effects) {
      if (effect.type === 'ask') this.ask(effect.request);
      else if (effect.type === 'told') this.#events.voteChanged(effect.vote, effect.reason);
      else this.#events.give(effect);
    }
    const wakeAt = this.#voter.wakeAt();
    if (wakeAt === undefined) this.#alarm.clear();
    else this.#alarm.set(wakeAt - systemClock.now());
  }
}
