/**
 * A shared disk that serves as the quorum witness, with one slot per node. A write arrives in two parts, so a
 * concurrent reader can see a torn write, and a machine that dies in between leaves one behind.
 */
import type { DiskAnswer, DiskRequest } from '@systole/node';
import { nodeIdOf } from '@systole/kernel';
import { decodeUpToDateRecord, SLOT_BYTES } from '@systole/quorum';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Machine } from '../machines/machine.ts';
import { StoragePaths } from '../machines/storage-paths.ts';

const STEP_MAX_MS = 4;
/** The size of the first part of a write, in bytes. */
const FIRST_PART = 512;

export class WitnessDisk {
  readonly paths: StoragePaths;
  readonly #nodes: readonly number[];
  readonly #slots: readonly Uint8Array[];

  constructor(seed: number, events: EventQueue, machines: readonly string[]) {
    this.paths = new StoragePaths({ seed, events, usualMaxMs: STEP_MAX_MS, hasSessions: true });
    this.#nodes = machines.map(nodeIdOf);
    this.#slots = machines.map(() => new Uint8Array(SLOT_BYTES));
  }

  get notedView(): number {
    return Math.max(...this.#slots.map((slot) => decodeUpToDateRecord(slot)?.since ?? 0));
  }

  ask(machine: Machine, request: DiskRequest, answered: (answer: DiskAnswer) => void): void {
    const { paths } = this;
    if (paths.has('fails', machine.id)) {
      paths.pass(machine, () => answered({ type: 'failed', problem: 'EIO' }));
      return;
    }
    paths.pass(machine, () => {
      if (request.type === 'readAll') {
        const slots = this.#slots.map((slot) => Uint8Array.from(slot));
        paths.pass(machine, () => answered({ type: 'read', nodes: this.#nodes, slots }));
        return;
      }
      const slot = this.#slots[this.#nodes.indexOf(nodeIdOf(machine.name))];
      slot?.set(request.bytes.subarray(0, FIRST_PART));
      paths.pass(machine, () => {
        slot?.set(request.bytes.subarray(FIRST_PART), FIRST_PART);
        answered({ type: 'written' });
      });
    });
  }
}
