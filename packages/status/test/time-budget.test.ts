import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { TimeBudget } from '../src/time-budget.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'Date'] }));
afterEach(() => void vi.useRealTimers());

/** The share of 20 s that goes to clients which ask again as soon as they have a response. */
async function shareOf(clients: number, costMs: number, isBusy: boolean): Promise<number> {
  const budget = new TimeBudget(Date.now, () => isBusy);
  const begin = Date.now();
  let [usedMs, waiting] = [0, 0];
  const ask = async (): Promise<void> => {
    await budget.nextRound();
    vi.setSystemTime(Date.now() + costMs);
    usedMs += costMs;
    waiting -= 1;
  };
  while (Date.now() - begin < 20_000) {
    for (; waiting < clients; waiting++) void ask();
    await setImmediate();
    // A jump to the last pending timer would also follow those that other code in this worker has set.
    vi.advanceTimersByTime(1);
  }
  return usedMs / (Date.now() - begin);
}

test.for([1, 20])(
  '%i clients that never pause get a tenth of the time, and less during a recovery',
  async (clients) => {
    expect(await shareOf(clients, 1, false)).toBeCloseTo(1 / 10, 2);
    expect(await shareOf(clients, 1, true)).toBeCloseTo(1 / 40, 2);
  },
);

test('a few consecutive requests do not wait', async () => {
  const budget = new TimeBudget(Date.now, () => false);
  for (let count = 0; count < 5; count++) {
    const round = budget.nextRound();
    expect(vi.getTimerCount()).toBe(0);
    await round;
    vi.setSystemTime(Date.now() + 5);
    await setImmediate();
  }
});
