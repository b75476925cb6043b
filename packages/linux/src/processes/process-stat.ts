/** Parses `/proc/PID/stat`. */
import { readFileSync } from 'node:fs';

export interface ProcessStat {
  /** The program's name, truncated to 15 characters. */
  readonly name: string;
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly threads: number;
  /** Start time in clock ticks since boot. Together with the pid, it identifies a process until the machine reboots. */
  readonly startTicks: string;
}

/** Returns undefined if the process does not exist. */
export function statOf(pid: number): ProcessStat | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name may itself contain parentheses and spaces, so split at the last closing parenthesis.
    const nameEnd = stat.lastIndexOf(')');
    const fields = stat.slice(nameEnd + 2).split(' ');
    return {
      name: Buffer.from(stat.slice(stat.indexOf('(') + 1, nameEnd), 'latin1').toString('utf8'),
      state: fields[0] ?? '',
      parent: Number(fields[1]),
      group: Number(fields[2]),
      session: Number(fields[3]),
      threads: Number(fields[17]),
      startTicks: fields[19] ?? '',
    };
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
