import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RunningTimeout } from '../../src/system/running-timeout.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** During a pause the clock advances and no timer runs. */
function started(timeoutMs: number): { readonly expire: () => void; readonly pause: (ms: number) => void } {
  let pausedMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + pausedMs);
  const expire = vi.fn<() => void>();
  new RunningTimeout(expire).set(timeoutMs);
  return { expire, pause: (ms) => void (pausedMs += ms) };
}

test('a timeout expires on time', () => {
  const { expire } = started(2500);
  vi.advanceTimersByTime(2499);
  expect(expire).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(expire).toHaveBeenCalledOnce();
});

test('a pause of the machine does not count towards a timeout', () => {
  const { expire, pause } = started(5000);
  vi.advanceTimersByTime(2000);
  pause(30_000);
  vi.advanceTimersByTime(3000);
  expect(expire).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1000);
  expect(expire).toHaveBeenCalledOnce();
});
