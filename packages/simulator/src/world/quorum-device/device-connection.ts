/** Connects a member to the quorum device over the simulated network. Each run of a daemon has its own connection. */
import {
  ArbiterConnection,
  type ArbiterConnectionEffect,
  type NodeInput,
  WitnessConnection,
  type WitnessConnectionEffect,
} from '@systole/node';
import type { Instant } from '@systole/kernel';
import type { ClusterKey, EngineStatus } from '@systole/messaging';

/** Methods that return inputs expect the caller to deliver them to the node. */
export interface DeviceConnection {
  /** Called at the end of a turn. `status` is given if it may have changed. */
  turn(status: EngineStatus | undefined, now: Instant): readonly NodeInput[];
  /** Handles a datagram from the device. Only an arbiter sends datagrams. */
  received?(datagram: Uint8Array, now: Instant): readonly NodeInput[];
  /** Whether the node has left the cluster, but still has requests for the witness. */
  isReleasing?(now: Instant): boolean;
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
    const effects = (status && this.#connection.update(status, now)) ?? [];
    return this.#toInputs([...effects, ...this.#connection.tick(now)]);
  }

  received(datagram: Uint8Array, now: Instant): readonly NodeInput[] {
    return this.#toInputs(this.#connection.received(0, datagram, now));
  }

  useKeys(keys: readonly ClusterKey[]): void {
    this.#connection.useKeys(keys);
  }

  /** Reports each change in whether the arbiter's key is out of date, once. */
  #keyUpdates(): readonly NodeInput[] {
    const { areBehind } = this.#connection;
    if (areBehind === this.#areBehind) return [];
    this.#areBehind = areBehind;
    return [{ type: 'arbiters', areBehind }];
  }

  wakeAt(): number {
    return this.#connection.wakeAt() ?? Infinity;
  }

  #toInputs(effects: readonly ArbiterConnectionEffect[]): readonly NodeInput[] {
    const toInputs: NodeInput[] = [];
    for (const effect of effects) {
      if (effect.type === 'datagram') this.#send(effect.datagram);
      else toInputs.push(effect);
    }
    return [...toInputs, ...this.#keyUpdates()];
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
    const effects = (status && this.#connection.update(status, now)) ?? [];
    return this.#toInputs([...effects, ...this.#connection.tick(now)]);
  }

  answered(answer: Answer, now: Instant): readonly NodeInput[] {
    return this.#toInputs(this.#connection.answered(answer, now));
  }

  isReleasing(now: Instant): boolean {
    return this.#connection.isReleasing(now);
  }

  useKeys(): void {
    // a witness uses no keys
  }

  wakeAt(): number {
    return this.#connection.wakeAt() ?? Infinity;
  }

  #toInputs(effects: readonly WitnessConnectionEffect<Request>[]): readonly NodeInput[] {
    return effects.flatMap((effect) => {
      if (effect.type === 'ask') this.#ask(effect.request);
      return effect.type === 'deviceVerdict' ? [effect] : [];
    });
  }
}
