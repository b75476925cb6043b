import process from 'node:process';
import { expect, test } from 'vitest';
import { localTimeZone } from '../src/time-zone.ts';

const linked = (zone: string) => (): string => `/usr/share/zoneinfo/${zone}`;
const noLink = (): never => {
  throw new Error('ENOENT');
};

/** Runs `work` with the time zone environment variable set to `zone`. */
function withZone<T>(zone: string, work: () => T): T {
  const before = process.env['TZ'];
  process.env['TZ'] = zone;
  try {
    return work();
  } finally {
    if (before === undefined) delete process.env['TZ'];
    else process.env['TZ'] = before;
  }
}

const zones = [
  'UTC',
  'Etc/UTC',
  'Europe/Berlin',
  'Europe/Kyiv',
  'Asia/Kolkata',
  'America/Argentina/Buenos_Aires',
  'GMT',
];

test.for(zones)('%s has the same name as in the runtime', (zone) => {
  const { timeZone } = new Intl.DateTimeFormat('en', { timeZone: zone }).resolvedOptions();
  expect(withZone(zone, () => localTimeZone(noLink, zone))).toBe(timeZone);
  expect(withZone(zone, () => localTimeZone(linked(zone), undefined))).toBe(timeZone);
});

test("the environment takes precedence over the system's symlink", () => {
  expect(localTimeZone(linked('Europe/Berlin'), 'America/New_York')).toBe('America/New_York');
});

test('a zone given as a file is resolved through the symlink', () => {
  const file = ':/etc/localtime';
  expect(withZone(file, () => localTimeZone(linked('Europe/Berlin'), file))).toBe('Europe/Berlin');
  expect(withZone(file, () => localTimeZone(noLink, file))).toBe('UTC');
});
