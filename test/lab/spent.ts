/** Reads from /proc the CPU time and memory that a lab machine's processes have used since it booted. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Machine } from './namespaces.ts';

/** The length of a /proc clock tick, which is the same on all common Linux platforms. */
const tickMs = 10;

/** The ticks of a process and its reaped children, or 0 if it has just exited. */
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
 * The CPU milliseconds of everything that has run in the machine. Processes that were started from outside and have
 * exited are not included, unless they left children behind.
 */
export function spentMs(machine: Machine): number {
  const proc = `/proc/${machine.pid}/root/proc`;
  const pids = readdirSync(proc).filter((name) => /^\d+$/u.test(name));
  return pids.reduce((sum, pid) => sum + ticksOf(proc, pid), 0) * tickMs;
}

/**
 * The memory of a machine's selected processes, in megabytes. Shared pages count once: each mapped file contributes the
 * largest resident size that any of the processes has for it.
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

/** The sum of all processes' proportional set sizes (PSS), in which a shared page is divided among its users. */
export const proportionalMB = (machine: Machine): number =>
  sumOver(
    machine,
    () => true,
    (path) => Number(/^Pss:\s+(\d+)/mu.exec(readFileSync(`${path}/smaps_rollup`, 'latin1'))?.[1] ?? 0) / 1024,
  );

/** The CPU time of a cgroup of a machine with systemd, including exited processes. The default is the whole machine. */
export function cgroupMs(machine: Machine, cgroup = ''): number {
  const stat = readFileSync(`/proc/${machine.pid}/root/sys/fs/cgroup/${cgroup}/cpu.stat`, 'latin1');
  return Number(/^usage_usec (\d+)/mu.exec(stat)?.[1]) / 1000;
}

interface Mapping {
  readonly file: string;
  /** In kilobytes: the resident size, and the part of it that is private to the process. */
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
    return []; // the process has just exited
  }
}
