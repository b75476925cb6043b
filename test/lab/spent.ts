/** What the processes of a laboratory's machine have cost since it was switched on, as its kernel counts it. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Machine } from './namespaces.ts';

/** Clock ticks of the system, by which `/proc` counts: the same on all of Linux's usual machines. */
const tickMs = 10;

/** Of a process and of its children that have ended; 0: it has just ended itself. */
function ticksOf(proc: string, pid: string): number {
  try {
    const stat = readFileSync(`${proc}/${pid}/stat`, 'latin1');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
  } catch {
    return 0;
  }
}

/**
 * Milliseconds of processor time of everything that runs or ran in the machine. What was entered from outside and has ended
 * is not in it, unless it left something running.
 */
export function spentMs(machine: Machine): number {
  const proc = `/proc/${machine.pid}/root/proc`;
  const pids = readdirSync(proc).filter((name) => /^\d+$/u.test(name));
  return pids.reduce((sum, pid) => sum + ticksOf(proc, pid), 0) * tickMs;
}

/**
 * Megabytes that processes of a machine have in memory. What several of them share counts once: of each file as much as the
 * process has that has most of it, programs and libraries above all.
 */
export function memoryMB(machine: Machine, isMeant: (command: string) => boolean): number {
  const proc = `/proc/${machine.pid}/root/proc`;
  const shared = new Map<string, number>();
  let own = 0;
  for (const pid of readdirSync(proc)) {
    if (!/^\d+$/u.test(pid)) continue;
    const files = new Map<string, number>();
    for (const { file, rss, anonymous } of mappings(`${proc}/${pid}`, isMeant)) {
      own += anonymous;
      files.set(file, (files.get(file) ?? 0) + rss - anonymous);
    }
    for (const [file, kilobytes] of files) shared.set(file, Math.max(shared.get(file) ?? 0, kilobytes));
  }
  return [...shared.values()].reduce((sum, kilobytes) => sum + kilobytes, own) / 1024;
}

/** Sums a figure over the machine's processes whose command line is selected. */
function sumOver(machine: Machine, isSelected: (command: string) => boolean, read: (path: string) => number): number {
  const proc = `/proc/${machine.pid}/root/proc`;
  const figureOf = (path: string): number => {
    try {
      return isSelected(readFileSync(`${path}/cmdline`, 'latin1')) ? read(path) : 0;
    } catch {
      return 0; // the process has just exited
    }
  };
  const pids = readdirSync(proc).filter((name) => /^\d+$/u.test(name));
  return pids.reduce((sum, pid) => sum + figureOf(`${proc}/${pid}`), 0);
}

/** CPU time of the selected processes' threads, without their children. The scheduler counts it in nanoseconds. */
export const cpuMs = (machine: Machine, isSelected: (command: string) => boolean): number =>
  sumOver(machine, isSelected, (path) =>
    readdirSync(`${path}/task`).reduce(
      (sum, thread) => sum + Number.parseInt(readFileSync(`${path}/task/${thread}/schedstat`, 'latin1'), 10) / 1e6,
      0,
    ),
  );

/** Sum of the selected processes' peak resident set sizes. Shared pages count once for each process. */
export const peakMB = (machine: Machine, isSelected: (command: string) => boolean): number =>
  sumOver(
    machine,
    isSelected,
    (path) => Number(/^VmHWM:\s+(\d+)/mu.exec(readFileSync(`${path}/status`, 'latin1'))?.[1] ?? 0) / 1024,
  );

interface Mapping {
  readonly file: string;
  /** In kilobytes: all that is in memory, and what of it is the process's alone. */
  readonly rss: number;
  readonly anonymous: number;
}

function mappings(process: string, isMeant: (command: string) => boolean): readonly Mapping[] {
  try {
    if (!isMeant(readFileSync(`${process}/cmdline`, 'latin1'))) return [];
    const parts = readFileSync(`${process}/smaps`, 'latin1').split(/^(?=[\da-f]+-[\da-f]+ )/mu);
    return parts.map((part) => ({
      file: /^(?:\S+ +){5}(.*)$/mu.exec(part)?.[1] ?? '',
      rss: Number(/^Rss: +(\d+)/mu.exec(part)?.[1] ?? 0),
      anonymous: Number(/^Anonymous: +(\d+)/mu.exec(part)?.[1] ?? 0),
    }));
  } catch {
    return []; // it has just ended
  }
}
