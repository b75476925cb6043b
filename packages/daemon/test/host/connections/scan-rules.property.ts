/** Tests which connections of a scan are reported, and what scans may cost. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { newPerScanMax, ScanPace, Selection, type Sighting } from '../../../src/host/connections/scan-rules.ts';

const limit = 250;
const range = fc
  .tuple(fc.nat(300), fc.nat(400))
  .map(([from, length]) => Array.from({ length }, (_, index) => String(from + index)));

function scan(previous: Sighting | undefined, open: readonly string[], isLast = false) {
  const selection = new Selection(previous, limit);
  for (const connection of open) selection.add(connection);
  return selection.finish(isLast);
}

test('a reported connection stays until it closes, and the others follow in the next scan if they fit', async () => {
  await fc.assert(
    fc.property(range, range, (earlier, open) => {
      const before = scan(scan(undefined, earlier), earlier);
      const now = scan(before, open);
      expect(now.reported.isSubsetOf(new Set(open))).toBe(true);
      expect(before.reported.intersection(new Set(open)).isSubsetOf(now.reported)).toBe(true);
      expect(now.reported.difference(new Set(earlier)).size).toBeLessThanOrEqual(newPerScanMax);
      expect(now.hasChanged).toBe(now.reported.symmetricDifference(before.reported).size > 0);
      const next = scan(now, open);
      expect(next.reported.size).toBe(Math.min(limit, open.length));
      expect(scan(next, open).hasChanged).toBe(false);
      expect(scan(undefined, open, true).reported.size).toBe(Math.min(limit, open.length));
    }),
  );
});

test('the first scan is reported even if it finds nothing', () => {
  expect(scan(undefined, []).hasChanged).toBe(true);
});

test.for([
  [[0.2, 0.2], false, 1000],
  [[2, 2], false, 4000],
  [[0.2, 500], false, 1000],
  [[50, 50], false, 15_000],
  [[50, 50], true, 5000],
  [[500, 500], false, 50_000],
] as const)('after scans of %j ms with a change %s, the pause is %d ms', ([costs, hasChanged, expected]) => {
  const pace = new ScanPace();
  expect(costs.map((cpuMs) => pace.pauseAfter(cpuMs, hasChanged)).at(-1)).toBe(expected);
});
