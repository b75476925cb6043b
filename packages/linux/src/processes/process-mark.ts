/**
 * Marks the processes that an agent starts, so that a service can be found even after it changes its session, user or
 * name, is reparented to init, or outlives this daemon.
 *
 * The mark is the timer slack: the number of nanoseconds by which the kernel may delay a thread's timers. Children
 * inherit it, programs rarely change it, and a few nanoseconds more than the default 50,000 have no effect. The
 * daemon's thread sets the mark on itself while it starts the agent, so every descendant has it.
 *
 * Without CAP_SYS_NICE, as in some containers, the marks of other processes are unreadable. An agent's service is then
 * assumed to be any orphan that is younger than the agent. The daemon's DESIGN.md lists the alternatives.
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync, writeSync } from 'node:fs';
import { basename } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { textOrEmpty } from '../system/optional-file.ts';
import type { ProcessStat } from '@systole/kernel';
import { hasExited, statOf } from './process-stat.ts';

/** Number of processes scanned before yielding to the event loop; about 1 ms of work. */
const processesATurn = 100;

export interface MarkedProcess extends ProcessStat {
  readonly pid: number;
  /** The command line, or no arguments if the process is exiting or in uninterruptible sleep. */
  readonly argv: readonly string[];
}

interface Own {
  readonly file: number;
  /** The daemon's own timer slack. Marks are offsets from it. */
  readonly usual: number;
}

let own: Own | undefined | 'missing';

/** Opens this thread's timer slack. Returns undefined if it cannot be set, in which case processes are not marked. */
function ownSlack(): Own | undefined {
  if (own === undefined) {
    try {
      const file = openSync('/proc/self/timerslack_ns', 'r+');
      own = { file, usual: Number(readFileSync(file, 'latin1')) };
    } catch {
      own = 'missing';
    }
  }
  return own === 'missing' ? undefined : own;
}

const maySetPriorities = 23; // CAP_SYS_NICE
let seesOthers: boolean | undefined;

export function seesMarks(): boolean {
  if (seesOthers === undefined) {
    const [, capabilities = '0'] = /^CapEff:\s*(\w+)/mu.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
    seesOthers = ((BigInt(`0x${capabilities}`) >> BigInt(maySetPriorities)) & 1n) === 1n;
  }
  return seesOthers;
}

/** Start time of the last agent with each mark, in clock ticks since boot. Used only if marks are unreadable. */
const begins = new Map<number, number>();

export function noteBegin(mark: number | undefined, pid: number): void {
  if (mark === undefined || seesMarks()) return;
  const stat = statOf(pid);
  if (stat !== undefined) begins.set(mark, Number(stat.startTicks));
}

/** Call this as soon as the agent exits: another agent with the same mark may start before the scan. */
export const beginOf = (mark: number): number | undefined => begins.get(mark);

/** Marks every process that `start` creates. Works only on the main thread, to which /proc/self refers. */
export function withMark<T>(mark: number | undefined, start: () => T): T {
  const slack = mark === undefined ? undefined : ownSlack();
  if (slack === undefined || mark === undefined) return start();
  setSlack(slack.file, slack.usual + mark);
  try {
    return start();
  } finally {
    setSlack(slack.file, slack.usual);
  }
}

/** Ignores errors: the agent must start even if it cannot be marked. */
function setSlack(file: number, nanoseconds: number): void {
  try {
    writeSync(file, `${nanoseconds}`);
  } catch {
    own = 'missing';
  }
}

/** Finds the processes with the given marks, grouped by mark. `marks` maps each mark to its `beginOf`. */
export async function markedProcesses(marks: ReadonlyMap<number, number | undefined>): Promise<{
  readonly marked: ReadonlyMap<number, readonly MarkedProcess[]>;
  /** Number of processes scanned. */
  readonly scannedCount: number;
}> {
  const marked = new Map<number, MarkedProcess[]>();
  const slack = ownSlack();
  if (slack === undefined) return { marked, scannedCount: 0 };
  // Read parents first (unless pids have wrapped around), or a child whose parent exits during the scan looks orphaned.
  const pids = readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .toSorted((one, other) => one - other);
  for (const [index, pid] of pids.entries()) {
    if (index % processesATurn === processesATurn - 1) await nextTurn();
    const own = markOf(pid, slack.usual);
    if (seesMarks() && (own === undefined || !marks.has(own))) continue;
    const stat = statOf(pid);
    if (stat === undefined || hasExited(stat)) continue;
    for (const mark of own === undefined ? marksByBirth(marks, stat) : [own]) {
      const others = marked.get(mark) ?? [];
      marked.set(mark, others);
      others.push({ ...stat, pid, argv: stat.state === 'D' ? [] : commandOf(pid) });
    }
  }
  return { marked, scannedCount: pids.length };
}

/** Fallback for unreadable marks: an orphan may belong to any agent that started before it. */
const marksByBirth = (
  marks: ReadonlyMap<number, number | undefined>,
  { parent, startTicks }: ProcessStat,
): readonly number[] =>
  parent === 1
    ? [...marks].filter(([, begin]) => begin !== undefined && begin <= Number(startTicks)).map(([mark]) => mark)
    : [];

/**
 * Reading `cmdline` takes a lock on the process's memory, which a process in uninterruptible sleep (state D) may hold
 * indefinitely.
 */
function commandOf(pid: number): readonly string[] {
  return textOrEmpty(`/proc/${pid}/cmdline`).split('\0').filter(Boolean);
}

const digits = Buffer.alloc(24);

/**
 * Reads a process's mark. This runs for every process on the machine, so it avoids `readFileSync` (10 µs instead of
 * 20).
 */
function markOf(pid: number, usual: number): number | undefined {
  let file: number | undefined;
  try {
    file = openSync(`/proc/${pid}/timerslack_ns`, 'r');
    return Number(digits.toString('latin1', 0, readSync(file, digits))) - usual;
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Maximum number of processes watched per resource. */
const watchedMax = 16;

/**
 * Selects the processes whose exit indicates a failure: those without a marked parent, such as nginx's master or a
 * database's first process. Workers come and go, and `mysqld_safe` restarts its own child.
 *
 * Running agents (the daemon's children) are excluded, and so are their background subshells, such as the one in which
 * IPaddr2 announces its address.
 */
export function mainProcesses(
  processes: readonly MarkedProcess[],
  { daemon, program }: { readonly daemon: number; readonly program: string },
): readonly MarkedProcess[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes
    .filter((one) => one.parent !== daemon && !pids.has(one.parent) && !runsAgent(one, program))
    .slice(0, watchedMax);
}

/**
 * Whether a process is a subshell of the agent. Its command line is often unavailable, because `dash` is in state D
 * while it starts a command. A script then still has its own name but its interpreter's executable, which distinguishes
 * the agent `nginx` from the service `nginx`. A subshell never leads a session.
 */
function runsAgent({ pid, session, name, argv }: MarkedProcess, program: string): boolean {
  if (argv.length > 0) return argv.includes(program);
  if (session === pid || name !== processName(program)) return false;
  try {
    return !basename(readlinkSync(`/proc/${pid}/exe`)).startsWith(name);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' || statOf(pid) === undefined; // it has exited
  }
}

/** The kernel names a process after the first 15 bytes of its program's file name. */
const processName = (program: string): string => Buffer.from(basename(program)).toString('utf8', 0, 15);
