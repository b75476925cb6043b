/** `service deploy` with good and bad releases, and commands that overlap or are killed. `DEPLOY_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { deployPlan, type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['DEPLOY_SEEDS'] ?? 4) }, (_, index) => index + 1);

test.for(seeds)('no deploy of seed %i interrupts the service', (seed) => {
  expect(run(deployPlan(seed), shipped).violation).toBeUndefined();
});

const drawn = deployPlan(1);
const deploy = (node: number, more = {}): Fault => ({
  kind: 'operator',
  command: { type: 'deploy', resource: 'standby', node, ...more },
});
const outcomeOf = (...entries: readonly (readonly [number, Fault])[]) => {
  const plan = { ...drawn, faultsMs: 120_000, entries: entries.map(([at, fault]) => ({ at: at * 1000, fault })) };
  const { violation, transcript } = run(plan, shipped);
  return { violation, text: transcript.lines(20_000, 120_000).join('\n') };
};

test('a bad release is tried on one node only, and the same command succeeds once it is fixed', () => {
  const bad: Fault = {
    kind: 'agent',
    fault: { kind: 'fails', resource: 'standby-server', operation: 'start' },
    forMs: 60_000,
  };
  const { violation, text } = outcomeOf(
    [20, bad],
    [21, deploy(1)],
    [40, deploy(1)],
    [81, deploy(1, { mustSucceed: true })],
  );
  expect(violation).toBeUndefined();
  const failed = [...text.matchAll(/standby failed on (\w+) after its restart/g)].map(([, node]) => node);
  expect(failed).toEqual([failed[0], failed[0]]);
});

test('the cluster finishes the deploy of a killed command', () => {
  const { violation, text } = outcomeOf([20, deploy(1, { killedAfter: 1 })]);
  expect(violation).toBeUndefined();
  expect(text).toMatch(/killed[^]*service deploy standby: finished/);
});

test('a release that only its own node can reach is tried on one standby, however often it is deployed', () => {
  const { violation, text } = outcomeOf(
    [20, deploy(1, { isUnreachable: true })],
    [50, deploy(1, { isUnreachable: true })],
  );
  expect(violation).toBeUndefined();
  expect(text).toMatch(
    /service deploy[^\n]*is unreachable on (\w+): it listens on 127.0.0.1:80[^]*service deploy[^\n]*is unreachable on \1/,
  );
});
