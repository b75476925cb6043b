import { expect, test } from 'vitest';
import { ConcurrentChanges, starvedRuns } from '../src/dc/concurrent-changes.ts';

test('a DC whose plans are always outdated by the status reports that at intervals', () => {
  const changes = new ConcurrentChanges();
  const isReported = (isChanged: boolean): boolean => {
    changes.runStarted();
    if (isChanged) changes.note({ kind: 'status' });
    return changes.runEnded().isStarved === true;
  };
  const reportsIn = (runs: number): number =>
    Array.from({ length: runs }, () => isReported(true)).filter(Boolean).length;
  expect([reportsIn(starvedRuns - 1), isReported(false), reportsIn(starvedRuns - 1)]).toEqual([0, false, 0]);
  expect(reportsIn(starvedRuns + 1)).toBe(2);
});
