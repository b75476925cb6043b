import { spawnSync } from 'node:child_process';
import { epoch } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { formatDate } from '../src/format-date.ts';

const specifiers = 'aAbBcCdDeFgGhHIjklmMnpPrRsStTuUVwWxXyYzZ%'.split('');
const formats = [
  ...specifiers.map((specifier) => `%${specifier}`),
  '%-d|%_m|%^a|%^b',
  'at %H:%M, %d. %B',
  '100%',
  '%Q',
];

/** A Sunday in week 52, a leap day, New Year's Day, a summer day, and a day in the last century. */
const instants = [
  '2023-01-01T00:30:05Z',
  '2024-02-29T13:07:09Z',
  '2026-12-31T23:59:59Z',
  '2026-07-04T05:06:07Z',
  '1999-12-31T11:00:00Z',
];

describe('a timestamp', () => {
  test.for(['UTC', 'Europe/Berlin', 'America/New_York', 'Asia/Kolkata'])('matches date(1) in %s', (timeZone) => {
    for (const text of instants) {
      const at = Date.parse(text);
      const separator = '\u0001';
      const asked = formats.filter((format) => format !== '%Q' || timeZone === 'UTC').join(separator);
      const { stdout } = spawnSync('date', ['-d', `@${at / 1000}`, `+${asked}`], {
        env: { TZ: timeZone, LC_ALL: 'C' },
        encoding: 'utf8',
      });
      expect(formatDate(asked, epoch(at), timeZone).split(separator)).toEqual(stdout.slice(0, -1).split(separator));
    }
  });

  test('has the requested number of fractional digits', () => {
    const at = epoch(Date.parse('2026-07-04T05:06:07.089Z'));
    expect(formatDate('%H:%M:%S.%6N', at, 'UTC')).toBe('05:06:07.089000');
    expect(formatDate('%S.%06N %S.%01N %S.%3N %N', at, 'UTC')).toBe('07.089000 07.0 07.089 089000');
  });
});
