/** An explanation says why the cluster does not act on a resource. */
import { explain } from '@systole/pe';
import { assert, expect, test } from 'vitest';
import { running } from '../support/running.ts';
import type { Scenario } from '../support/scenario.ts';

const held = (cluster: Scenario) => explain(cluster.decide(), 'web')?.instances[0]?.held;

test('a resource is frozen without its ticket', () => {
  const cluster = running('primitive web ocf:test:web').configure('rsc_ticket needs site: web loss-policy=freeze');
  expect(held(cluster)).toEqual(['web is blocked, because its ticket was revoked and loss-policy is freeze']);
});

test('a failure is ignored', () => {
  const cluster = running('').configure('primitive web ocf:test:web op monitor interval=10s on-fail=ignore');
  const monitor = cluster.nextActions().find(({ intervalMs }) => intervalMs === 10_000);
  assert(monitor !== undefined);
  expect(held(cluster.settle().complete(monitor, 1))).toEqual(['monitor every 10s failed on n1 with exit code 1']);
});
