/** `postgresql setup` with failing steps, cancellations, and commands and nodes that die. `SETUP_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { databaseSetupPlan, type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['SETUP_SEEDS'] ?? 2) }, (_, index) => index + 1);

test.for(seeds)('the setup of seed %i is finished or rolled back', (seed) => {
  expect(run(databaseSetupPlan(seed), shipped).violation).toBeUndefined();
});

const drawn = databaseSetupPlan(1);
const setup = (more = {}): Fault => ({ kind: 'operator', command: { type: 'setUpDatabase', node: 1, ...more } });

function textOf(...faults: readonly Fault[]): string {
  const deletions = drawn.entries.slice(0, 2);
  const at = drawn.faultsMs - 40_000;
  const entries = [...deletions, ...faults.map((fault, index) => ({ at: at + index, fault }))];
  const { violation, transcript } = run({ ...drawn, entries }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines(at, drawn.faultsMs).join('\n');
}

test('the daemon finishes the setup of a killed command', () => {
  expect(textOf(setup({ killedAfter: 1 }))).toMatch(/killed[^]*postgresql setup: finished/);
});

test('a failed start stops the database before its stand-alone server returns', () => {
  const fault = { kind: 'fails', resource: 'address', operation: 'start' } as const;
  const slowStop = { kind: 'long', ms: 5000, resource: 'db-p', operation: 'stop' } as const;
  const faults = [fault, slowStop].map((one): Fault => ({ kind: 'agent', fault: one, forMs: 30_000 }));
  expect(textOf(...faults, setup())).toMatch(/could not start address[^]*All changes were rolled back/);
});
