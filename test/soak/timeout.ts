/** Waits with a timeout whose expiry is a result, not an error. */
import { sleep } from '../lab/command.ts';

/** Whether `promise` is fulfilled within `ms`. */
export async function within(ms: number, promise: Promise<unknown>): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const expired = new Promise<boolean>((resolve) => (timer = setTimeout(resolve, ms, false)));
  return Promise.race([promise.then(() => true), expired]).finally(() => clearTimeout(timer));
}

/** Polls until `condition` holds; false if it does not within `ms`. */
export async function holdsWithin(ms: number, condition: () => boolean): Promise<boolean> {
  const deadline = performance.now() + ms;
  while (!condition()) {
    if (performance.now() > deadline) return false;
    await sleep(50);
  }
  return true;
}
