/** Fault plans are data derived from a seed. Shrinking keeps the faults that matter and drops the rest. */
import { describe, expect, test } from 'vitest';
import { planFor, soakLimits } from '../src/plan/plan-from-seed.ts';
import type { FaultPlan } from '../src/plan/fault-plan.ts';
import { shrink } from '../src/plan/shrink.ts';

describe('a fault plan', () => {
  test('refers only to existing nodes and resources', () => {
    for (let seed = 1; seed <= 300; seed += 1) {
      const { settings, entries, faultsMs } = planFor(seed, seed % 3 === 0 ? soakLimits : undefined);
      for (const { at, fault } of entries) {
        expect(at).toBeLessThan(faultsMs);
        if ('node' in fault) expect(fault.node).toBeLessThanOrEqual(settings.nodes);
        if ('side' in fault) expect(fault.side.length).toBeLessThan(settings.nodes);
      }
      expect(settings.quorum === 'twoNode' ? settings.nodes : 2).toBe(2);
    }
  });

  test('survives a round trip through JSON', () => {
    expect(JSON.parse(JSON.stringify(planFor(5)))).toEqual(planFor(5));
  });

  test('uses a subset of the fault kinds: no kind is in every plan', () => {
    const plans = Array.from({ length: 60 }, (_, seed) => planFor(seed + 1));
    const kinds = new Set(plans.flatMap(({ entries }) => entries.map(({ fault }) => fault.kind)));
    for (const kind of kinds)
      expect(plans.every(({ entries }) => entries.some(({ fault }) => fault.kind === kind))).toBe(false);
    expect(kinds.size).toBeGreaterThan(15);
  });
});

describe('shrinking', () => {
  const noisy: FaultPlan = {
    ...planFor(1),
    entries: Array.from({ length: 40 }, (_, index) => ({
      at: 1000 * index + 137,
      fault:
        index === 12
          ? { kind: 'crash' as const, node: 1, forMs: 8000 }
          : index === 30
            ? { kind: 'power' as const, node: 2, forMs: 8000 }
            : { kind: 'replay' as const },
    })),
  };
  const needsBoth = ({ entries }: FaultPlan): boolean =>
    entries.some(({ fault }) => fault.kind === 'crash') &&
    entries.some(({ fault }) => fault.kind === 'power' && fault.forMs >= 1000);

  test('finds the two relevant faults among forty, shortens them and rounds their times', () => {
    const small = shrink(noisy, needsBoth, { runsMax: 500 });

    expect(small.entries.map(({ fault }) => fault.kind)).toEqual(['crash', 'power']);
    expect(small.entries.every(({ at }) => at % 1000 === 0)).toBe(true);
    expect(small.entries.map(({ fault }) => ('forMs' in fault ? fault.forMs : 0))).toEqual([500, 1000]);
    expect(small.settings.nodes).toBe(2);
  });

  test('does not exceed its budget of runs', () => {
    let runs = 0;
    shrink(noisy, (plan) => (runs += 1) > 0 && needsBoth(plan), { runsMax: 25 });

    expect(runs).toBe(25);
  });

  test('leaves a minimal plan unchanged', () => {
    expect(shrink(noisy, () => false, { runsMax: 100 })).toEqual(noisy);
  });
});
