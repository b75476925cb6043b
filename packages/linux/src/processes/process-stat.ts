/** Reads `/proc/PID/stat`. */
import { readFileSync } from 'node:fs';
import { parseProcessStat, type ProcessStat } from '@systole/kernel';

/** Returns undefined if the process does not exist. */
export function statOf(pid: number): ProcessStat | undefined {
  try {
    return parseProcessStat(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Whether the process is a zombie or is being reaped. If it is reaped during the read, it has no threads and no parent. */
export const hasExited = ({ state, threads }: ProcessStat): boolean => state === 'Z' || state === 'X' || threads === 0;

/** Whether the process has exited, even if it has not been reaped yet. */
export function isOver(pid: number, startTicks: string): boolean {
  const stat = statOf(pid);
  return stat?.startTicks !== startTicks || hasExited(stat);
}
