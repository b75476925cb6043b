/** Procedures of several services at the same time. `SERVICE_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { concurrentServicesPlan, type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['SERVICE_SEEDS'] ?? 3) }, (_, index) => index + 1);

test.for(seeds)('the concurrent procedures of seed %i do not disturb each other', (seed) => {
  expect(run(concurrentServicesPlan(seed), shipped).violation).toBeUndefined();
});

const set = (resource: string, node: number, isBroken = false): Fault => ({
  kind: 'operator',
  command: { type: 'service', verb: 'set', resource, node, ...(isBroken && { isBroken }) },
});

function textOf(faults: readonly Fault[], earlier?: Fault): string {
  const drawn = concurrentServicesPlan(1);
  const at = drawn.faultsMs - 60_000;
  const entries = [
    ...(earlier === undefined ? [] : [{ at: at - 10_000, fault: earlier }]),
    ...faults.map((fault) => ({ at, fault })),
  ];
  const { violation, transcript } = run({ ...drawn, entries }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines(at, drawn.faultsMs).join('\n');
}

test('unrelated services are changed together, and the rollback of one leaves the other changed', () => {
  const text = textOf([set('blog', 1, true), set('mail', 2)]);
  expect(text).toMatch(/service set blog: changing blog[^]*service set mail: finished/);
  expect(text).toMatch(/service set mail: changing mail[^]*service set blog: rolled back/);
});

test('a service and one that it needs take turns', () => {
  const text = textOf([set('db', 1), set('shop', 2)]);
  expect(text).toMatch(/service set db: finished/);
  expect(text).toMatch(/service set shop: finished/);
  expect(text).toMatch(/service set (\w+): finished[^]*service set (?!\1)\w+: changing/);
});

test('unrelated services are changed together while a member is offline that was last seen with this release', () => {
  const text = textOf([set('blog', 1), set('mail', 2)], { kind: 'leave', node: 3, forMs: 55_000 });
  expect(text).toMatch(/service set blog: changing blog[^]*service set mail: finished/);
  expect(text).toMatch(/service set mail: changing mail[^]*service set blog: finished/);
});
