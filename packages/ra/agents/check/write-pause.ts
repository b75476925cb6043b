/** Observes whether writes to a DRBD device on this node are paused, as they are for a few seconds after its replication link breaks. */
import { globSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { readIfPresent } from '@systole/linux/system/optional-file';

export interface WriteSample {
  /** The contents of `/proc/drbd`. Only DRBD 8.4 lists its devices there. */
  readonly states: string;
  /** The contents of each device's `stat` file, by path. */
  readonly counters: ReadonlyMap<string, string>;
}

/** The columns of a block device's `stat` file. */
const [completedWrites, inFlight] = [4, 8];
const column = (counters: string | undefined, index: number): number => Number(counters?.trim().split(/\s+/u)[index]);

/** DRBD first waits for its peer, with requests in flight, and then suspends new ones until the cluster has recorded the loss. */
export function isWritePaused(before: WriteSample, after: WriteSample): boolean {
  if (/ ro:Primary\/.* s\S+$/mu.test(after.states)) return true;
  return [...before.counters].some(([path, earlier]) => {
    const later = after.counters.get(path);
    const isWaiting = column(earlier, inFlight) > 0 && column(later, inFlight) > 0;
    return isWaiting && column(earlier, completedWrites) === column(later, completedWrites);
  });
}

const sample = (): WriteSample => ({
  states: readIfPresent('/proc/drbd') ?? '',
  counters: new Map(globSync('/sys/block/drbd*/stat').map((path) => [path, readIfPresent(path) ?? ''])),
});

export async function observeWritePause(periodMs: number): Promise<boolean> {
  const before = sample();
  await sleep(periodMs);
  return isWritePaused(before, sample());
}

/** Whether a strict volume on this node is holding its writes until its second copy returns. The volume's agent creates the file. */
export const isAwaitingSecondCopy = (stateDirectory = '/run/resource-agents'): boolean =>
  globSync('volume-*/awaiting-peer', { cwd: stateDirectory }).length > 0;
