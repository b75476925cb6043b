/** Connects a member with the quorum device, on the simulated network. Each run of a daemon has its own. */
import {
  ArbiterConnection,
  type ArbiterConnectionEffect,
  type NodeInput,
  WitnessConnection,
  type WitnessConnectionEffect,
} from '@systole/node';
import type { Instant } from '@systole/kernel';
import type { ClusterKey, EngineStatus } from '@systole/messaging';

/** Each answers with what the node must hear. */
export interface DeviceConnection {
  /** At the end of a turn; `status` where something may have changed. */
  turn(status: EngineStatus | undefined, now: Instant): readonly NodeInput[];
  /** A datagram of the device's; only an arbiter sends any. */
  received?(datagram: Uint8Array, now: Instant): readonly NodeInput[];
  useKeys(keys: readonly ClusterKey[]): void;
  wakeAt(): number;
}

export class SimulatedArbiterConnection implements DeviceConnection {
  readonly #connection: ArbiterConnection;
  readonly #send: (datagram: Uint8Array) => void;
  #areBehind = false;

  constructor(options: ConstructorParameters<typeof ArbiterConnection>[0], send: (datagram: Uint8Array) => void) {
    this.#connection = new ArbiterConnection(options);
    this.#send = send;
  }

  turn(status: EngineStatus | undefined, now: Instant): readonly NodeInput[] {
    const effects = (status && this.#connection.look(status, now)) ?? [];
    return this.#told([...effects, ...this.#connection.tick(now)]);
  }

  received(datagram: Uint8Array, now: Instant): readonly NodeInput[] {
    return this.#told(this.#connection.received(0, datagram, now));
  }

  useKeys(keys: readonly ClusterKey[]): void {
    this.#connection.useKeys(keys);
  }

  /** What the node must hear of the arbiter's key, once. */
  #keyNews(): readonly NodeInput[] {
    const { areBehind } = this.#connection;
    if (areBehind === this.#areBehind) return [];
    this.#areBehind = areBehind;
    return [{ type: 'arbiters', areBehind }];
  }

  wakeAt(): number {
    return this.#connection.wakeAt() ?? Infinity;
  }

  #told(effects: readonly ArbiterConnectionEffect[]): readonly NodeInput[] {
    const told: NodeInput[] = [];
    for (const effect of effects) {
      if (effect.type === 'datagram') this.#send(effect.datagram);
      else told.push(effect);
    }
    return [...told, ...this.#keyNews()];
  }
}

export class SimulatedWitnessConnection<Request extends object, Answer> implements DeviceConnection {
  readonly #connection: WitnessConnection<Request, Answer>;
  readonly #ask: (request: Request) => void;

  constructor(
    core: ConstructorParameters<typeof WitnessConnection<Request, Answer>>[0],
    ask: (request: Request) => void,
  ) {
    this.#connection = new WitnessConnection(core);
    this.#ask = ask;
  }

  turn(status: EngineStatus | undefined, now: Instant): readonly NodeInput[] {
    const effects = (status && this.#connection.look(status, now)) ?? [];
    return this.#told([...effects, ...this.#connection.tick(now)]);
  }

  answered(answer: Answer, now: Instant): readonly NodeInput[] {
    return this.#told(this.#connection.answered(answer, now));
  }

  useKeys(): void {
    // a witness knows none
  }

  wakeAt(): number {
    return this.#connection.wakeAt() ?? Infinity;
  }

  #told(effects: readonly WitnessConnectionEffect<Request>[]): readonly NodeInput[] {
    return effects.flatMap((effect) => {
      if (effect.type === 'ask') this.#ask(effect.request);
      return effect.type === 'deviceVerdict' ? [effect] : [];
    });
  }
}
