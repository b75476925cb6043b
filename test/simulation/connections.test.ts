/** Idle clients of a hot standby's address learn of every move. `CONNECTION_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { type FaultPlan, hotStandbyPlan, hotStandbyResources, run, shipped, type Subject } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const seeds = Array.from({ length: Number(process.env['CONNECTION_SEEDS'] ?? 3) }, (_, index) => index + 1);

test.for(seeds)('no client keeps waiting in seed %i', (seed) => {
  const faults = hotStandbyPlan(seed);
  const { violation, transcript } = run({ ...faults, settings: { ...faults.settings, idleClients: true } }, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

const powerCut: FaultPlan = {
  ...plan([[30, { kind: 'power', node: 2, forMs: 20_000 }]], {
    idleClients: true,
    loadMs: 0,
    resources: hotStandbyResources(20_000).map((one) => (one.follows ? { ...one, prefers: 2 } : one)),
  }),
  faultsMs: 60_000,
};

test('a power cut is followed by a tickle', () => {
  const { violation, transcript } = run(powerCut, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines(30_000, Number.MAX_SAFE_INTEGER).join('\n')).toContain('is tickled');
});

test('the law catches a node that does not share its connections', () => {
  const makeNode: Subject['makeNode'] = (start) => {
    const node = shipped.makeNode(start);
    const step = node.step.bind(node);
    node.step = (input, now) => step(input.type === 'connectionsObserved' ? { ...input, open: [] } : input, now);
    return node;
  };
  expect(run(powerCut, { ...shipped, makeNode }).violation).toMatchObject({ law: 'S120' });
});
