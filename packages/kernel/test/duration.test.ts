import { describe, expect, it } from 'vitest';
import { parseDuration, readDuration } from '../src/duration.ts';

describe('the duration parser', () => {
  it.each([
    ['10', 10_000],
    [' 10 s ', 10_000],
    ['10secs', 10_000],
    ['10SECONDS', 10_000],
    ['+10s', 10_000],
    ['10.0s', 10_000],
    ['1minute', 60_000],
    ['2mins', 120_000],
    ['2hours', 7_200_000],
    ['1day', 86_400_000],
    ['250msec', 250],
    ['5000usec', 5],
    ['PT1M30S', 90_000],
    ['P30S', 30_000],
    ['P1W1D', 8 * 86_400_000],
  ])('parses %s exactly', (text, ms) => {
    expect(readDuration(text)).toEqual({ ms });
    expect(parseDuration(text)).toEqual({ ok: true, value: ms });
  });

  it.each([
    ['1m30s', 60_000, 'write 90s'],
    ['1.5s', 1000, 'write 1500ms'],
    ['0.5s', 0, 'write 500ms'],
    ['10s foo', 10_000, 'use one number and one unit'],
    ['10millis', 600_000, '"millis" is not a unit'],
    ['P5M', 150 * 86_400_000, 'write PT5M for minutes'],
  ])('parses %s as Pacemaker does, and rejects it where compatibility is not required', (text, ms, advice) => {
    expect(readDuration(text)).toMatchObject({ ms, caveat: {} });
    expect(parseDuration(text)).toEqual({ ok: false, error: expect.stringContaining(advice) as string });
  });

  it.each(['', 's', 'abc', '-10s', '.5s', '10x', '10,5s', '1e3', '0x10', 'P', 'PT', 'PT1.5S', 'INFINITY', '10 20'])(
    'rejects "%s"',
    (text) => expect(readDuration(text)).toBeUndefined(),
  );
});
