/** A quick sample of simulated clusters: runs are reproducible byte for byte, and keep the laws. */
import { mixedLimits, planFor, quickLimits, run, shipped } from '@systole/simulator';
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

describe('a cluster with a random combination of features', () => {
  test.for([1, 2, 3, 4, 5, 6])('keeps every law with seed %i', (seed) => {
    expect(run(planFor(seed, mixedLimits(seed, quickLimits)), shipped).violation).toBeUndefined();
  });
});
