/**
 * Tracks the processes of a killed agent until they have exited. SIGKILL does not end a process in uninterruptible
 * sleep (state D, as on hung storage), and its system call can still take effect much later.
 *
 * The members of the agent's process group all get the signal and are always awaited. Other descendants, such as those
 * behind `su` or `timeout`, are awaited only while they are in uninterruptible sleep.
 */
import { readdirSync } from 'node:fs';
import type { ProcessStat } from '@systole/kernel';
import { statOf } from './process-stat.ts';

export interface KilledProcess {
  readonly pid: number;
  /** Start time. Together with the pid, it identifies a process until the machine reboots. */
  readonly startTicks: string;
  readonly isSignalled: boolean;
}

/** A process that still exists this long after SIGKILL is reported as stuck. */
const stuckAfterMs = 500;
const pollMs = 5;
const stuckPollMs = 200;

/**
 * Lists the agent and its descendants. Call it before the first signal too, because children are reparented once the
 * agent exits.
 */
export function processesOf(agent: number, { sparesChildren = false } = {}): readonly KilledProcess[] {
  const pids = sparesChildren ? [agent] : readdirSync('/proc').map(Number).filter(Number.isInteger);
  const all = pids.flatMap((pid) => {
    const stat = statOf(pid);
    return stat === undefined ? [] : [{ pid, ...stat }];
  });
  const children = Map.groupBy(all, ({ parent }) => parent);
  const family = new Set(all.filter(({ pid, group, session }) => [pid, group, session].includes(agent)));
  for (const { pid } of family) for (const child of children.get(pid) ?? []) family.add(child);
  return [...family].map(({ pid, startTicks, group }) => ({ pid, startTicks, isSignalled: group === agent }));
}

/** A zombie has exited, unless one of its threads has not. */
const isAlive = ({ state, threads }: ProcessStat): boolean => (state !== 'Z' && state !== 'X') || threads > 1;

export function remaining(processes: readonly KilledProcess[]): readonly KilledProcess[] {
  return [...new Map(processes.map((each) => [each.pid, each])).values()].filter(({ pid, startTicks, isSignalled }) => {
    const stat = statOf(pid);
    return stat?.startTicks === startTicks && (isSignalled ? isAlive(stat) : stat.state === 'D');
  });
}

export interface ExitWatch {
  /** Called at most once, and before `gone`. */
  readonly stuck: (processes: readonly KilledProcess[]) => void;
  readonly gone: () => void;
}

/** Watches processes that have just been sent SIGKILL. */
export function watchExit(processes: readonly KilledProcess[], { stuck, gone }: ExitWatch): void {
  const stuckAt = performance.now() + stuckAfterMs;
  let left = processes;
  let isStuck = false;
  const poll = (): void => {
    left = remaining(left);
    if (left.length === 0) {
      gone();
      return;
    }
    if (!isStuck && performance.now() >= stuckAt) {
      isStuck = true;
      stuck(left);
    }
    if (isStuck) setTimeout(poll, stuckPollMs).unref();
    else setTimeout(poll, pollMs);
  };
  poll();
}

/** Signals a process or, with a negative pid, a process group. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error; // it has already exited
  }
}
