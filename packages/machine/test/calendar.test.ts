/** The due times that systemd computes for jobs. */
import { describe, expect, test } from 'vitest';
import { ownPlaces } from '../../../test/support/executor.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { runCommand } from '../../../test/support/run-command.ts';
import { nextCalendarTime } from '../src/units/calendar.ts';

async function next(schedule: string, timeZone: string, after: string): Promise<string | undefined> {
  const site = { run: runCommand, places: ownPlaces() };
  const time = await nextCalendarTime(site, schedule.split(';'), timeZone, Date.parse(`${after}Z`) / 1000);
  return time === undefined ? undefined : new Date(time * 1000).toISOString().slice(0, 16);
}

describe('calendar times', skipIf(needs('systemd-analyze').unmet), () => {
  test.for([
    ['03:00', 'UTC', '2027-01-05T03:00', '2027-01-06T03:00'],
    ['03:00', 'Europe/London', '2027-01-05T02:59:59', '2027-01-05T03:00'],
    ['03:00 Asia/Tokyo', 'Europe/Berlin', '2027-01-05T12:00', '2027-01-05T18:00'],
    ['05:00;04:00', 'UTC', '2027-01-05T03:00', '2027-01-05T04:00'],
    // The hour that comes twice has one run, and a time that does not exist is due right after the change.
    ['02:30', 'Europe/Berlin', '2027-10-31T00:30', '2027-11-01T01:30'],
    ['02:30', 'Europe/Berlin', '2027-03-27T01:30', '2027-03-28T01:00'],
    ['02:30 Europe/Berlin', 'UTC', '2027-03-27T01:30', '2027-03-28T01:00'],
    // An interval continues through the hour that comes twice.
    ['*:0/15', 'Europe/Berlin', '2027-10-31T00:50', '2027-10-31T01:00'],
    ['hourly', 'Europe/Berlin', '2027-10-31T00:00', '2027-10-31T01:00'],
    // Debian 13 has no file for this name, which is the one that Node.js uses.
    ['03:00', 'Asia/Calcutta', '2027-01-05T03:00', '2027-01-05T21:30'],
    ['03:00 IST', 'Asia/Calcutta', '2027-01-05T03:00', '2027-01-05T21:30'],
    ['daily UTC', 'Asia/Calcutta', '2027-01-05T03:00', '2027-01-06T00:00'],
    ['@1800000000', 'Asia/Calcutta', '2027-01-05T03:00', '2027-01-15T08:00'],
    ['2001-01-01', 'Europe/Berlin', '2027-01-05T03:00', undefined],
    ['2001-01-01', 'UTC', '2027-01-05T03:00', undefined],
  ] as const)('%s in %s, after %s', async ([schedule, timeZone, after, expected]) => {
    expect(await next(schedule, timeZone, after)).toBe(expected);
  });

  test('an invalid event is an error, not one that never comes', async () => {
    await expect(next('0 3 * * *', 'UTC', '2027-01-05T03:00')).rejects.toThrow('systemd-analyze');
  });
});

test.for(['', 'Normalized form: *-*-* 03:00:00\n    Next elapse: Wed 2027-01-06 03:00:00 Asia\n'])(
  'an answer that is not understood is an error, not an event that never comes: %j',
  async (stdout) => {
    const run: typeof runCommand = async (command, timeoutMs) => ({
      ...(await runCommand({ ...command, argv: ['/bin/true'] }, timeoutMs)),
      stdout,
    });
    await expect(nextCalendarTime({ run, places: ownPlaces() }, ['03:00'], 'UTC', 0)).rejects.toThrow('cannot parse');
  },
);
