/** Compares the due times with those of a cron that reads the wall clock once a minute. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { dueAfter } from '../src/units/due-time.ts';

/** Changes of an hour, of half an hour, and at midnight, in both directions. */
const changes = [
  ['Europe/Berlin', '2027-03-28T01:00Z'],
  ['Europe/Berlin', '2027-10-31T01:00Z'],
  ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
  ['Australia/Lord_Howe', '2027-10-02T15:30Z'],
  ['America/Santiago', '2027-04-04T03:00Z'],
  ['America/Santiago', '2027-09-05T04:00Z'],
  ['Asia/Calcutta', '2027-03-28T01:00Z'],
] as const;

const readingAt = (time: number, zone: string): number =>
  time + Temporal.Instant.fromEpochMilliseconds(time * 1000).toZonedDateTimeISO(zone).offsetNanoseconds / 1e9;

test('a periodic job runs whenever the clock matches, and any other once for each matching time that the clock has reached', async () => {
  const calendars = fc.record({
    isPeriodic: fc.boolean(),
    period: fc.constantFrom(900, 3600, 7200, 86_400, 3 * 86_400),
    quarters: fc.nat(300),
  });
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(...changes), calendars, fc.nat(200), async ([zone, at], calendar, before) => {
      const { isPeriodic, period, quarters } = calendar;
      const next = (reading: number): number =>
        (Math.floor((reading - quarters * 900) / period) + 1) * period + quarters * 900;
      const change = Date.parse(at) / 1000;
      const [first, last] = [change - 3 * 86_400, change + 4 * 86_400];
      const expected: number[] = [];
      for (let time = first + 900, highest = readingAt(first, zone); time <= last; time += 900) {
        const reading = readingAt(time, zone);
        if (isPeriodic ? next(reading - 1) === reading : next(highest) <= reading) expected.push(time);
        highest = Math.max(highest, reading);
      }
      const wall = { isPeriodic, next: (reading: number) => Promise.resolve(next(reading)) };
      for (const after of [change - before * 900, change - 1, change, change + before * 30])
        expect(await dueAfter(wall, zone, after)).toBe(expected.find((time) => time > after));
    }),
    { seed: 134, numRuns: 300 },
  );
});
