/**
 * The processes of an agent that is being killed, and whether they are gone. SIGKILL does not end a process in uninterruptible
 * sleep (state D, as on hung storage), and the system call that it is in can still take effect much later.
 *
 * Waited for are the members of the agent's process group, which all get the signal, and its other children (behind `su` or
 * `timeout`, say) for as long as they are in uninterruptible sleep.
 */
import { readdirSync } from 'node:fs';
import { type ProcessStat, statOf } from './process-stat.ts';

export interface KilledProcess {
  readonly pid: number;
  /** Together with the pid it identifies one process until the machine reboots. */
  readonly startTicks: string;
  readonly isSignalled: boolean;
}

/** A process that is still there so long after SIGKILL is reported as stuck. */
const stuckAfterMs = 500;
const pollMs = 5;
const stuckPollMs = 200;

/** To be called before the first signal as well: afterwards, children no longer have the agent as their parent. */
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

/** To a process, or with a negative id to its whole group. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error; // it has just ended
  }
}
