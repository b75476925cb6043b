/**
 * Marks what an agent starts, so that a service's processes are found whatever they have become: in a session of their own,
 * under another user, with another name, adopted by init, after a restart of this daemon.
 *
 * The mark is the timer slack: by how many nanoseconds the kernel may be late with a thread's timers. Every process inherits
 * it, hardly any changes it, and some nanoseconds more than the usual 50 000 do nothing. This thread has the mark itself while
 * it starts the program, so that no child can be born without.
 *
 * A container may keep the marks of others from us (CAP_SYS_NICE). There an agent has left behind what is orphaned and younger
 * than itself. What else was considered stands in DESIGN.md.
 */
import { closeSync, openSync, readdirSync, readFileSync, readSync, writeSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type ProcessStat, statOf } from './process-stat.ts';

/** So many processes are looked at before others get their turn: a millisecond's work. */
const processesATurn = 100;

export interface MarkedProcess extends ProcessStat {
  readonly pid: number;
  /** Its command line. */
  readonly words: readonly string[];
}

interface Own {
  readonly file: number;
  /** What this daemon has itself; marks count from here. */
  readonly usual: number;
}

let own: Own | undefined | 'missing';

/** Where the kernel does not let it be set, processes go unmarked. */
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

function seesMarks(): boolean {
  if (seesOthers === undefined) {
    const [, capabilities = '0'] = /^CapEff:\s*(\w+)/mu.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
    seesOthers = ((BigInt(`0x${capabilities}`) >> BigInt(maySetPriorities)) & 1n) === 1n;
  }
  return seesOthers;
}

/** When the last agent with a mark began, in clock ticks since boot; only where marks cannot be seen. */
const begins = new Map<number, number>();

export function noteBegin(mark: number | undefined, pid: number): void {
  if (mark === undefined || seesMarks()) return;
  const stat = statOf(pid);
  if (stat !== undefined) begins.set(mark, Number(stat.startTicks));
}

/** To be asked when the agent has ended: another may begin before its processes are looked for. */
export const beginOf = (mark: number): number | undefined => begins.get(mark);

/** Whatever `start` starts has the mark. For the main thread: the file is about that one. */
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

/** An agent is started whether the kernel agrees or not. */
function setSlack(file: number, nanoseconds: number): void {
  try {
    writeSync(file, `${nanoseconds}`);
  } catch {
    own = 'missing';
  }
}

/** The processes of this machine that have one of these marks, by mark; given with each is its `beginOf`. */
export async function markedProcesses(marks: ReadonlyMap<number, number | undefined>): Promise<{
  readonly marked: ReadonlyMap<number, readonly MarkedProcess[]>;
  /** So many processes there were to look at. */
  readonly lookedAt: number;
}> {
  const marked = new Map<number, MarkedProcess[]>();
  const slack = ownSlack();
  if (slack === undefined) return { marked, lookedAt: 0 };
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  for (const [index, pid] of pids.entries()) {
    if (index % processesATurn === processesATurn - 1) await nextTurn();
    const own = markOf(pid, slack.usual);
    if (seesMarks() && (own === undefined || !marks.has(own))) continue;
    const stat = statOf(pid);
    if (stat === undefined || stat.state === 'Z') continue;
    for (const mark of own === undefined ? marksByBirth(marks, stat) : [own]) {
      const others = marked.get(mark) ?? [];
      marked.set(mark, others);
      others.push({ ...stat, pid, words: stat.state === 'D' ? [] : commandOf(pid) });
    }
  }
  return { marked, lookedAt: pids.length };
}

/** Of several agents that began before it, each may have left it behind. */
const marksByBirth = (
  marks: ReadonlyMap<number, number | undefined>,
  { parent, startTicks }: ProcessStat,
): readonly number[] =>
  parent === 1
    ? [...marks].filter(([, begin]) => begin !== undefined && begin <= Number(startTicks)).map(([mark]) => mark)
    : [];

/** Needs a lock on the process's memory, which a process in uninterruptible sleep (state D) may hold indefinitely. */
function commandOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return []; // it has just ended
  }
}

const digits = Buffer.alloc(24);

/** Read by hand, since it is done for every process of the machine: 10 µs, and 20 by `readFileSync`. */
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

/** More of one resource are not watched. */
const watchedMax = 16;

/**
 * Those whose end means something: they have no parent among the others, as nginx's master and a database's first process.
 * Workers come and go, and `mysqld_safe` looks after its child itself.
 *
 * Left out are agents at work, which are the daemon's children, and what an agent still does in the background, as IPaddr2
 * announces its address: copies of its own process, which run its program.
 */
export function mainProcesses(
  processes: readonly MarkedProcess[],
  { daemon, program }: { readonly daemon: number; readonly program: string },
): readonly MarkedProcess[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes
    .filter((one) => one.parent !== daemon && !pids.has(one.parent) && !one.words.includes(program))
    .slice(0, watchedMax);
}
