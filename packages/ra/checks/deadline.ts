/**
 * Timeouts for work that cannot be cancelled, such as a program or a file read on hung storage. The caller gets a
 * result at the deadline, and the same work is not started again until it has finished.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const pollMs = 200;
const overdue = new Set<string>();

/**
 * Resolves with the result of `work`, or with `late` after `timeoutMs`. Resolves with `late` immediately while earlier
 * work with this `key` is overdue.
 */
export function withDeadline<T>(key: string, timeoutMs: number, late: T, work: () => Promise<T>): Promise<T> {
  if (overdue.has(key)) return Promise.resolve(late);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      overdue.add(key);
      resolve(late);
    }, timeoutMs);
    void work()
      .finally(() => {
        clearTimeout(timer);
        overdue.delete(key);
      })
      .then(resolve, reject);
  });
}

/** The members of a process group that are in uninterruptible sleep, where they cannot be killed. */
export function stuckMembers(group: number): readonly number[] {
  const member = new RegExp(`\\) D \\d+ ${group} [^)]*$`, 'u');
  const isStuck = (pid: string): boolean => {
    try {
      return member.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
    } catch {
      return false; // it has just exited
    }
  };
  return readdirSync('/proc')
    .filter((name) => /^\d+$/u.test(name) && isStuck(name))
    .map(Number);
}

/** Resolves when no member of a killed process group is stuck any more. */
export async function groupGone(group: number): Promise<void> {
  while (stuckMembers(group).length > 0) await sleep(pollMs);
}
