import { instant } from '@systole/kernel';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { delayToNextRun } from '../src/next-run.ts';

test('a run is never late, and early by less than a quarter of its interval and half a second', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 1, max: 60_000 }), (now, intervalMs) => {
      const earlyMs = intervalMs - delayToNextRun(instant(now), intervalMs);
      expect(earlyMs).toBeGreaterThanOrEqual(0);
      expect(earlyMs).toBeLessThan(Math.min(500, intervalMs / 4));
    }),
  );
});

test('monitors that end at about the same time run together next, also with different intervals', () => {
  const next = (now: number, intervalMs: number): number => now + delayToNextRun(instant(now), intervalMs);
  expect([next(9003, 2000), next(9480, 2000), next(1020, 10_000)]).toEqual([11_000, 11_000, 11_000]);
});
