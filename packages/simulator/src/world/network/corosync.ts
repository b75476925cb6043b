/** Corosync as the transport instead of datagrams: each daemon is a member of one process group. */
import {
  type CarrierInput,
  type EngineInput,
  GroupCarrier,
  type GroupMember,
  type OutgoingDatagram,
  type Timing,
} from '@systole/messaging';
import { instant } from '@systole/kernel';
import { draw } from '../../determinism/random-choices.ts';
import { type GroupWorld, ProcessGroups, type RingTiming } from './process-groups.ts';

/**
 * A fast but realistic Corosync tuning, and the matching engine timing. With Corosync's defaults everything takes three
 * times as long.
 */
const ringTiming: RingTiming = { tokenMs: 1000, consensusMs: 1200, dropsOneOf: 200 };
export const timingOverCorosync: Timing = { heartbeatMs: 200, suspectMs: 2800, suspectMaxMs: 5600 };

interface Daemon {
  readonly machine: number;
  /** Unique among all daemons. */
  readonly number: number;
  /** Defers a call while the machine is paused. */
  readonly whenAwake: (run: () => void) => void;
  readonly give: (input: EngineInput) => void;
}

interface Running extends Daemon {
  readonly member: GroupMember;
  readonly carrier: GroupCarrier;
}

export class CorosyncNetwork {
  readonly #world: Omit<GroupWorld, 'chance'>;
  readonly #groups: ProcessGroups;
  readonly #running = new Map<number, Running>();

  constructor(seed: number, machines: readonly number[], world: Omit<GroupWorld, 'chance'>) {
    let draws = 0;
    this.#world = world;
    const chance = (below: number): number => draw(seed, 'corosync', (draws += 1)) % below;
    this.#groups = new ProcessGroups(machines, { ...world, chance }, ringTiming);
  }

  begin(daemon: Daemon): void {
    const member = { machine: daemon.machine, process: daemon.number };
    const running = { ...daemon, member, carrier: new GroupCarrier() };
    this.#running.set(daemon.machine, running);
    this.#groups.join(member, (event) =>
      daemon.whenAwake(() => {
        if (this.#running.get(daemon.machine) === running) this.#step(running, event);
      }),
    );
  }

  send(machine: number, datagram: OutgoingDatagram): void {
    const running = this.#running.get(machine);
    if (running !== undefined) this.#step(running, { type: 'send', datagrams: [datagram] });
  }

  end(machine: number): void {
    const running = this.#running.get(machine);
    this.#running.delete(machine);
    if (running !== undefined) this.#groups.ended(running.member);
  }

  poweredOff(machine: number): void {
    this.#running.delete(machine);
    this.#groups.lostMemory(machine);
  }

  #step({ member, carrier, give }: Running, input: CarrierInput): void {
    for (const effect of carrier.step(input, instant(this.#world.now()))) {
      if (effect.type === 'multicast') this.#groups.multicast(member, effect.bytes);
      else if (effect.type === 'give') give(effect.input);
    }
  }
}
