/**
 * The paths from the machines to a witness or a fencing disk. Each path can fail independently. A request that is in
 * flight when a fault begins can arrive long after its sender has timed out or died.
 */
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, share } from '../../determinism/random-choices.ts';
import type { Machine } from './machine.ts';
import type { StorageFault } from '../../plan/fault.ts';

const SLOW_MAX_MS = 3000;

export interface StoragePathOptions {
  readonly seed: number;
  readonly events: EventQueue;
  /** The maximum one-way latency without faults. */
  readonly usualMaxMs: number;
  /**
   * If true, the device drops a machine's outstanding requests when the machine logs in again after a reboot, as block
   * devices do.
   */
  readonly hasSessions: boolean;
}

interface Underway {
  readonly machine: Machine;
  readonly boots: number;
  readonly step: number;
  readonly arrive: () => void;
}

export class StoragePaths {
  readonly #options: StoragePathOptions;
  readonly #faults = new Set<StorageFault>();
  #held: Underway[] = [];
  #steps = 0;

  constructor(options: StoragePathOptions) {
    this.#options = options;
  }

  add(fault: StorageFault): void {
    this.#faults.add(fault);
  }

  remove(fault: StorageFault): void {
    this.#faults.delete(fault);
    const held = this.#held;
    this.#held = [];
    for (const each of held) this.#arrive(each);
  }

  heal(): void {
    for (const fault of this.#faults) this.remove(fault);
  }

  has(kind: StorageFault['kind'], machine: number): boolean {
    return [...this.#faults].some((fault) => fault.kind === kind && (fault.from?.includes(machine) ?? true));
  }

  /** Delivers a request or a response after the path's latency. */
  pass(machine: Machine, arrive: () => void): void {
    const { seed, events, usualMaxMs } = this.#options;
    const underway: Underway = { machine, boots: machine.boots, step: (this.#steps += 1), arrive };
    const takes = this.has('slow', machine.id)
      ? between(usualMaxMs, SLOW_MAX_MS, seed, 'witnessSlow', underway.step)
      : between(1, usualMaxMs, seed, 'witness', underway.step);
    events.after(takes, () => this.#arrive(underway));
  }

  #arrive(underway: Underway): void {
    if (this.has('hangs', underway.machine.id)) this.#held.push(underway);
    else if (!this.#isLost(underway)) underway.arrive();
  }

  /** Half of the requests that were in flight when a machine lost power are still executed. */
  #isLost({ machine, boots, step }: Underway): boolean {
    if (machine.boots !== boots) return this.#options.hasSessions;
    return machine.power !== 'on' && share(this.#options.seed, 'witnessLost', step) < 0.5;
  }
}
