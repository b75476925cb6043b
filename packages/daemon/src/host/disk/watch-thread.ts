/**
 * Watches one fencing disk in its own thread, so that a hung disk blocks nothing else. A reset message is executed
 * directly in this thread, even if the rest of the daemon hangs.
 */
import { write } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { DiskError, Watcher } from '@systole/stonith/disk';
import { resetMachine } from '@systole/linux/system/machine-reset';
import { Sectors } from './sectors.ts';
import { monotonicMs, type ToWatchThread, type WatchThreadData } from './watch-protocol.ts';

const { disk, trigger, ...options } = workerData as WatchThreadData;
const port = parentPort;
if (port === null) throw new Error('the disk watcher must run as a worker thread of the daemon');

const watcher = new Watcher({
  ...options,
  nowMs: monotonicMs,
  reset: (how, from) => {
    // Not synchronous: a blocked log reader must not delay the reset.
    write(2, `systoled: ${from} sent "${how}" on ${disk}; this machine is going down\n`, () => undefined);
    return resetMachine(how, trigger);
  },
  report: (event) => port.postMessage(event),
});
port.on('message', (wanted: ToWatchThread) => watcher.note(wanted));

let sectors: Sectors | undefined;
while (!watcher.isOver) {
  try {
    sectors ??= Sectors.open(disk);
    if (!sectors.run(watcher.round())) {
      sectors.close();
      sectors = undefined;
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    watcher.complain(error); // the disk cannot be opened
  }
  await pause(watcher.pauseMs);
}
