/** Files and releases reach every node, or none, through every fault. `VERSION_SEEDS=N` runs more seeds. */
import process from 'node:process';
import {
  type FaultPlan,
  type PlanEntry,
  run,
  shipped,
  type Subject,
  versionPlan,
  versionSettings,
} from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['VERSION_SEEDS'] ?? 6) }, (_, index) => index + 1);

/** A release was installed beside an address that was still being stopped. */
const onceFailed = [11];

test.for([...new Set([...seeds, ...onceFailed])])(
  'the service of seed %i never starts behind a current node, and every node catches up',
  (seed) => {
    expect(run(versionPlan(seed), shipped).violation).toBeUndefined();
  },
);

const release = (at: number, more = {}): PlanEntry => ({
  at,
  fault: { kind: 'operator', command: { type: 'version', kind: 'release', resource: 'shop', node: 1, ...more } },
});

const planOf = (...entries: readonly PlanEntry[]): FaultPlan => ({
  seed: 1,
  settings: versionSettings(3, false),
  faultsMs: 120_000,
  entries,
});

/** The third node misses the release, and cannot install it for a while. */
const missed = planOf(
  { at: 15_000, fault: { kind: 'leave', node: 3, forMs: 60_000 } },
  release(20_000, { failure: { action: 'install', node: 3, forMs: 62_000 } }),
);

const blind: Subject['schedule'] = (cib, at) =>
  shipped.schedule(
    JSON.parse(JSON.stringify(cib).replaceAll(/"systole-release"|"#versions-shop"/g, '"other"')) as typeof cib,
    at,
  );

test('a node that cannot install the release waits until it can', () => {
  expect(run(missed, shipped).violation).toBeUndefined();
});

test('the laws catch a policy engine that ignores the versions', () => {
  expect(run(missed, { ...shipped, schedule: blind }).violation).toMatchObject({ law: 'S160' });
  expect(run(planOf(release(20_000)), { ...shipped, schedule: blind }).violation).toMatchObject({ law: 'S162' });
});

test('the law catches a node that cannot undo a release', () => {
  const plan = planOf(release(20_000, { cancelledAfterMs: 6000, failure: { action: 'undo', forMs: 110_000 } }));
  expect(run(plan, shipped).violation).toMatchObject({ law: 'S161' });
});

const single = (more: object): FaultPlan => ({ ...planOf(release(20_000, more)), settings: versionSettings(3, true) });

test.for([
  ['finished', {}],
  ['rolled back', { failure: { action: 'test', forMs: 100_000 } }],
  ['rolled back', { failure: { action: 'once', forMs: 100_000 } }],
] as const)('a release that stops the instance is %s without a failover: %j', ([result, more]) => {
  const { violation, transcript } = run(single({ ...more, stopsInstance: true, hasOnce: true }), shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines(20_000, 120_000).join('\n')).toContain(`--run …: ${result}`);
});
