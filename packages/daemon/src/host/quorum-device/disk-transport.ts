/**
 * The transport to a witness on a shared disk. `@systole/quorum` makes the decisions, and a separate thread does the
 * I/O.
 */
import { Worker } from 'node:worker_threads';
import { type DeviceOptions, DiskWitness } from '@systole/quorum';
import type { NodeId } from '@systole/kernel';
import type { DiskAnswer, DiskRequest } from '@systole/node';
import type { QuorumDeviceEvents } from './device-transport.ts';
import type { DiskThreadData } from './disk-thread.ts';
import { WitnessTransport } from './witness-transport.ts';

export interface DiskWitnessTransportOptions {
  readonly cluster: string;
  readonly self: NodeId;
  readonly path: string;
  readonly device: DeviceOptions;
  readonly names: readonly (readonly [NodeId, string])[];
}

export class DiskWitnessTransport extends WitnessTransport<DiskRequest, DiskAnswer> {
  readonly #thread: Worker;

  constructor(
    { cluster, self, path, device, names }: DiskWitnessTransportOptions,
    incarnation: number,
    events: QuorumDeviceEvents,
  ) {
    const nameOf = (node: NodeId): string => new Map(names).get(node) ?? `node ${node}`;
    super(new DiskWitness({ self, incarnation, device, nameOf }), events);
    this.#thread = new Worker(new URL('./disk-thread.ts', import.meta.url), {
      name: 'witness',
      workerData: { path, cluster, self } satisfies DiskThreadData,
    });
    this.#thread.on('message', (answer: DiskAnswer) => this.answered(answer));
    // Losing the thread loses the vote, but the node can keep running.
    this.#thread.on('error', (error: Error) => this.answered({ type: 'failed', problem: String(error) }));
  }

  protected override ask(request: DiskRequest): void {
    this.#thread.postMessage(request);
  }

  override close(): void {
    super.close();
    void this.#thread.terminate();
  }
}
