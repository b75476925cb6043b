/** Waiting for a condition whose timeout is a result to judge, not an error. */
import { sleep } from '../lab/command.ts';

export async function holdsWithin(
  timeoutMs: number,
  holds: () => Promise<boolean> | boolean,
  everyMs = 250,
): Promise<boolean> {
  for (const since = performance.now(); performance.now() - since < timeoutMs; await sleep(everyMs))
    if (await holds()) return true;
  return false;
}
