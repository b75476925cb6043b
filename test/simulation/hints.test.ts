/** A service on n2 dies up to 5 s before its next monitor, with and without a kernel hint. */
import { type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const dies: Fault = { kind: 'serviceDies', resource: 'web0' };
/** The times of the matching lines, in milliseconds. */
const timesOf = (lines: readonly string[], what: RegExp): readonly number[] =>
  lines.filter((line) => what.test(line)).map((line) => 1000 * Number.parseFloat(line));

describe('a service that dies', () => {
  test('is monitored immediately after a kernel hint, and otherwise detected by the next recurring monitor', () => {
    const waits = (['prompt', undefined] as const).map((hints) => {
      const { violation, transcript } = run(plan([[8, dies]], hints === undefined ? {} : { hints }), shipped);
      expect(violation).toBeUndefined();
      const lines = transcript.lines(0, 60_000);
      const [died = NaN] = timesOf(lines, /web0: started → stopped \(died\)/);
      const again = timesOf(lines, /web0: starting → started/).find((at) => at > died) ?? NaN;
      return again - died;
    });
    expect(waits[0]).toBeLessThan(1000);
    expect(waits[1]).toBeGreaterThan(1000);
  });

  test('repeatedly is not restarted in a tight loop', () => {
    const deaths = Array.from({ length: 60 }, (_, index) => [6 + index, dies] as const);
    const { violation, transcript } = run(plan(deaths, { hints: 'prompt' }), shipped);
    expect(violation).toBeUndefined();
    const starts = timesOf(transcript.lines(0, 68_000), /agent start of web0/).length;
    // The initial start, a burst of ten, then one per hint every 6 s and one per recurring monitor every 5 s.
    expect(starts).toBeGreaterThanOrEqual(11);
    expect(starts).toBeLessThanOrEqual(32);
  });
});
