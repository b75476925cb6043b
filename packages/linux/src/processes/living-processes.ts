/** Tells which of some processes are alive. Unlike `statOf`, it throws if /proc cannot be read, so that a monitor never reports a false exit. */
import { parseProcessStat } from '@systole/kernel';
import { readIfPresent } from '../system/optional-file.ts';

export interface LivingProcess {
  readonly pid: number;
  readonly session: number;
  readonly startTicks: number;
}

/** Leaves out the processes that have exited. */
export const describeProcesses = (pids: readonly number[]): readonly LivingProcess[] =>
  pids.flatMap((pid) => {
    const text = readIfPresent(`/proc/${pid}/stat`);
    if (!text) return [];
    const { state, threads, session, startTicks } = parseProcessStat(text);
    // A process whose first thread has exited is shown as a zombie.
    return state !== 'Z' || threads > 1 ? [{ pid, session, startTicks: Number(startTicks) }] : [];
  });
