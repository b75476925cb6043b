/** What the kernel shows of a process in `/proc/PID/stat`. */
import { readFileSync } from 'node:fs';

export interface ProcessStat {
  /** Of its program, at most 15 characters. */
  readonly name: string;
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly threads: number;
  /** Clock ticks from boot to its start: with its id it names one process for as long as the machine is up. */
  readonly startTicks: string;
}

/** Undefined: there is no such process. */
export function statOf(pid: number): ProcessStat | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in parentheses may hold anything; what follows the last one does not.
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

/** It has ended, even if whoever adopted it has not reaped it yet. */
export function isOver(pid: number, startTicks: string): boolean {
  const stat = statOf(pid);
  return stat?.startTicks !== startTicks || stat.state === 'Z' || stat.state === 'X';
}
