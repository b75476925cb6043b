/**
 * The thread that accesses the witness disk, and the only one that a hung storage path can block. It handles one
 * request at a time.
 */
import { parentPort, workerData } from 'node:worker_threads';
import type { DiskAnswer, DiskRequest } from '@systole/node';
import { WitnessArea } from './witness-area.ts';

export interface DiskThreadData {
  readonly path: string;
  readonly cluster: string;
  readonly self: number;
}

/** `check` and `make` are used while the witness is being added. */
export type DiskThreadRequest =
  | DiskRequest
  | { readonly type: 'check' }
  | { readonly type: 'make'; readonly nodes: readonly number[] };

const { path, cluster, self } = workerData as DiskThreadData;
let area: WitnessArea | undefined;
let place = -1;

function answer(request: DiskThreadRequest): DiskAnswer {
  try {
    area ??= WitnessArea.open(path);
    if (request.type === 'check') {
      area.check(cluster);
      return { type: 'written' };
    }
    if (request.type === 'make') area.make({ cluster, nodes: request.nodes }, false);
    if (request.type === 'write') {
      if (place < 0) throw new Error('this node has no slot on the disk');
      area.writeSlot(place, request.bytes);
      return { type: 'written' };
    }
    const { header, slots } = area.read();
    if (header.cluster !== cluster) throw new Error(`the disk is the witness of the cluster ${header.cluster}`);
    place = header.nodes.indexOf(self);
    if (place < 0)
      throw new Error('this node has no slot on the disk; create one with "systoled --config FILE --make-witness"');
    return { type: 'read', nodes: header.nodes, slots };
  } catch (error) {
    area?.close();
    area = undefined; // reopen next time: a disk that returns may be a different device
    return { type: 'failed', problem: (error as Error).message };
  }
}

parentPort?.on('message', (request: DiskThreadRequest) => parentPort?.postMessage(answer(request)));
