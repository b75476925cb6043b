/** Simulated runs are reproducible byte for byte. */
import { planFor, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';

describe('a seed', () => {
  test.for([3, 8, 11])('%i produces the same transcript twice', (seed) => {
    const [first, second] = [run(planFor(seed), shipped), run(planFor(seed), shipped)];

    expect(second.fingerprint).toBe(first.fingerprint);
    expect(second.events).toBe(first.events);
  });

  test('produces a different transcript than another seed', () => {
    expect(run(planFor(3), shipped).fingerprint).not.toBe(run(planFor(4), shipped).fingerprint);
  });

  test('always produces the same plan, which differs from that of another seed', () => {
    expect(planFor(42)).toEqual(planFor(42));
    expect(planFor(43)).not.toEqual(planFor(42));
  });
});
