/** The replication core under faults, with models of Redis and of a synchronous database. `DATABASE_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { databasePlan, databaseSettings, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['DATABASE_SEEDS'] ?? 5) }, (_, index) => index + 1);

test.for(seeds)('the database of seed %i keeps its guarantee, and heals itself', (seed) => {
  expect(run(databasePlan(seed), shipped).violation).toBeUndefined();
});

test.for([
  ['asynchronous', 9000, true],
  ['asynchronous', 20_000, false],
  ['synchronous', 9000, false],
] as const)('the %s primary fails after its standby has lagged for %i ms', ([guarantee, lagMs, losesWrites]) => {
  const plain = databaseSettings(guarantee, 2);
  const settings = { ...plain, resources: plain.resources.map((one) => ({ ...one, prefers: 1 })) };
  const entries = [
    { at: 15_000, fault: { kind: 'database', what: 'lagging', node: 2, forMs: lagMs + 5000 } as const },
    { at: 15_000 + lagMs, fault: { kind: 'power', node: 1, forMs: 20_000 } as const },
  ];
  const { violation, transcript } = run({ seed: 1, settings, faultsMs: 40_000 + lagMs, entries }, shipped);
  expect(violation).toBeUndefined();
  // The power cut alone loses less than a second.
  expect(/has lost the writes of \d{4}/u.test(transcript.lines().join())).toBe(losesWrites);
});

const restarts = (['asynchronous', 'synchronous'] as const).flatMap((guarantee) =>
  [2, 3].flatMap((nodes) => [1, 2].map((node) => ({ guarantee, nodes, node }))),
);

test.for(restarts)('the $guarantee database of $nodes nodes keeps writing while daemon $node restarts', (restart) => {
  const { guarantee, nodes, node } = restart;
  const plain = databaseSettings(guarantee, nodes);
  const settings = { ...plain, resources: plain.resources.map((one) => ({ ...one, prefers: 1 })) };
  const entries = [
    { at: 15_000, fault: { kind: 'operator', command: { type: 'maintenance', node, isOn: true } } as const },
    { at: 18_000, fault: { kind: 'leave', node, forMs: 15_000 } as const },
    { at: 50_000, fault: { kind: 'operator', command: { type: 'maintenance', node, isOn: false } } as const },
  ];
  expect(run({ seed: 1, settings, faultsMs: 60_000, entries }, shipped).violation).toBeUndefined();
});

test.for(restarts.filter(({ node }) => node === 2))(
  'the $guarantee database of $nodes nodes keeps writing while a standby rejoins',
  ({ guarantee, nodes, node }) => {
    const plain = databaseSettings(guarantee, nodes);
    const settings = { ...plain, resources: plain.resources.map((one) => ({ ...one, prefers: 1 })) };
    const entries = [{ at: 15_000, fault: { kind: 'database', what: 'rejoined', node, forMs: 0 } as const }];
    const { violation, transcript } = run({ seed: 1, settings, faultsMs: 40_000, entries }, shipped);
    expect(violation).toBeUndefined();
    expect(transcript.lines(0, 15_000).join()).toContain('move the records of current copies to the status');
    const text = transcript.lines(15_000, 40_000).join('\n');
    expect(text).toMatch(/n2=rejoin[^]*recorded the copies: n1=primary n2=current/u);
    expect(text).not.toContain('has acknowledged no write');
  },
);
