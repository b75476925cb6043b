import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runWhileNeeded } from '../../src/host/runtime/periodic-check.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function started() {
  const listeners = new Set<() => void>();
  const afterTurn = (listener: () => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const run = vi.fn<() => void>();
  let isNeeded = false;
  const stop = runWhileNeeded({ afterTurn }, [{ intervalMs: 1000, isNeeded: () => isNeeded, run }]);
  const turn = (needs: boolean): void => {
    isNeeded = needs;
    for (const listener of listeners) listener();
  };
  return { run, stop, turn };
}

test('a check has a timer only while it is needed, and resumes when it is needed again', () => {
  const { run, turn } = started();
  turn(false);
  expect(vi.getTimerCount()).toBe(0);

  turn(true);
  vi.advanceTimersByTime(2000);
  turn(false);
  vi.advanceTimersByTime(2000);
  expect(run).toHaveBeenCalledTimes(2);
  expect(vi.getTimerCount()).toBe(0);

  turn(true);
  vi.advanceTimersByTime(1000);
  expect(run).toHaveBeenCalledTimes(3);
});

test('frequent turns neither postpone nor repeat a check', () => {
  const { run, turn } = started();
  for (let ms = 0; ms < 3000; ms += 100) {
    turn(ms % 1000 !== 500);
    vi.advanceTimersByTime(100);
  }
  expect(run).toHaveBeenCalledTimes(3);
});

test('nothing runs after the checks are stopped', () => {
  const { run, stop, turn } = started();
  turn(true);
  stop();
  turn(true);
  vi.advanceTimersByTime(5000);
  expect(run).not.toHaveBeenCalled();
});
