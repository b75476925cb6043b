/** Dampened attributes (law S60), and attributes that change faster than the policy engine runs (law L6). */
import { type Fault, type FaultPlan, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const common = { members: [], stickiness: 1, migrationThreshold: 0 };
const resources: FaultPlan['settings']['resources'] = [
  { ...common, id: 'web0', kind: 'group', members: ['web0a', 'web0b'], prefers: 2 },
  { ...common, id: 'db1', kind: 'promotable', members: [] },
];

const ping = (node: number, values: string, name = 'pingd'): Fault => ({
  kind: 'attribute',
  node,
  name,
  values: values.split(''),
  everyMs: 700,
  dampenMs: 3000,
  forMs: 20_000,
});

describe('a dampened attribute is published on time', () => {
  test.each<[string, readonly Fault[]]>([
    ['if its value is repeated', [ping(1, '11111110000000')]],
    ['if it has short gaps', [ping(1, '1111111001')]],
    ['if it never has the same value twice', [ping(1, '123456789')]],
    ['beside another attribute', [ping(1, '1'), ping(1, '123456789', 'load')]],
    ['if nodes notice a fault at different times', [ping(1, '11111110000000'), ping(2, '11111111100000')]],
  ])('%s', (_, faults) => {
    const writes = plan(
      faults.map((fault) => [5, fault]),
      { loadMs: 0 },
    );
    expect(run({ ...writes, faultsMs: 25_000 }, shipped).violation).toBeUndefined();
  });
});

describe('a lost node is recovered during a flood of updates', () => {
  test.each([
    ['that no rule reads', 'lag', ['1', '2', '3']],
    ['that leave the plan unchanged', '#health-load', ['1', '2', '3']],
    ['that keep changing the plan', 'master-db1-p', ['1', '1000', '2']],
  ])('%s', (_, name, values) => {
    const flood: Fault = { kind: 'attribute', node: 3, name, values, everyMs: 2, forMs: 11_000 };
    const faults = plan(
      [
        [8, flood],
        [8.5, { kind: 'power', node: 2, forMs: 20_000 }],
      ],
      { resources, loadMs: 0 },
    );
    const { violation, transcript } = run({ ...faults, faultsMs: 20_000 }, shipped);
    expect(violation).toBeUndefined();
    expect(transcript.lines().join('\n')).toMatch(/n[13] +web0b: starting → started/);
  });
});
