/** Records that were corrupted or lost on disk while the daemon was down. */
import { type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const cases = [
  ['cib', false, 'cib or its copy is damaged'],
  ['cib', true, 'copy of the configuration is missing'],
  ['membership', false, 'a copy of the membership record is damaged'],
  ['membership', true, 'membership record is missing'],
] as const;

test.for(cases)('a corrupted record is detected: %s, in both files: %s', ([record, isTotal, said]) => {
  const { violation, transcript } = run(
    plan([
      [3, { kind: 'crash', node: 2, forMs: 3000 }],
      [4, { kind: 'rot', node: 2, record, isTotal }],
    ]),
    shipped,
  );

  expect(violation).toBeUndefined();
  expect(transcript.lines(0, Infinity).some((line) => line.includes(said))).toBe(true);
});

/** All nodes lose power while node 2 is down. Those that boot first have lost their records. */
const powerCut = (...losses: readonly Fault[]) =>
  plan([
    [2, { kind: 'power', node: 2, forMs: 4000 }],
    [6, { kind: 'power', node: 1, forMs: 1000 }],
    [6, { kind: 'power', node: 2, forMs: 1000 }],
    [6, { kind: 'power', node: 3, forMs: 30_000 }],
    ...losses.map((loss) => [7, loss] as const),
    [50, { kind: 'replay' }],
  ]);

test.for(['cib', 'membership', 'all'] as const)(
  'two nodes that boot first, one of which has lost its %s, wait for the only node with the latest change',
  (record) => {
    const { violation, transcript } = run(powerCut({ kind: 'diskLoss', node: 1, record, loss: 'gone' }), shipped);

    expect(violation).toBeUndefined();
    expect(transcript.lines(0, Infinity).join('\n')).toContain('start n3');
  },
);

test.for(['gone', 'cut'] as const)('two nodes that have lost all records (%s) do not form a new cluster', (loss) => {
  const losses = [1, 2].map((node) => ({ kind: 'diskLoss', node, record: 'all', loss }) as const);
  const { violation, transcript } = run(powerCut(...losses), shipped);

  expect(violation).toBeUndefined();
  expect(transcript.lines(0, Infinity).join('\n')).toContain('n1 and n2 have lost acknowledged data');
});

test('the member note reveals a CIB that was restored from a backup', () => {
  const { violation, transcript } = run(
    powerCut({ kind: 'diskLoss', node: 1, record: 'cib', loss: 'backup' }),
    shipped,
  );

  expect(violation).toBeUndefined();
  expect(transcript.lines(0, Infinity).join('\n')).toContain('the configuration on disk is out of date');
});

test('an old record that reappears in one file is ignored', () => {
  const { violation } = run(powerCut({ kind: 'diskLoss', node: 1, record: 'all', loss: 'old' }), shipped);

  expect(violation).toBeUndefined();
});
