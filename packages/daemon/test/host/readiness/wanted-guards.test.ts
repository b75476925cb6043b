/** Which start guards a node keeps closed. */
import type { Cib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { unitServices } from '@systole/diagnostics/findings/service-units';
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { expect, test } from 'vitest';
import { cluster, edited, fence, present } from '../../../../status/test/resilience-support.ts';
import { wantedGuards } from '../../../src/host/readiness/wanted-guards.ts';

const running = cluster([
  fence,
  'primitive shop systemd:shop',
  'primitive billing ocf:systole:job params unit=billing.service schedule=daily',
  'location shop-home shop 100: n1',
  'location billing-home billing 100: n1',
]);

const units = new Map(
  ['shop.service', 'billing.service'].map((id) => [id, { id, parts: [], triggers: [] }]),
) as unknown as Units;

const guardsOn = (node: string, cib: Cib) =>
  Object.fromEntries(wantedGuards(cib, node, unitServices(cib, node, present), units));
const after = (...lines: readonly string[]): Cib =>
  lines.reduce((cib, line) => settled(edited(cib, [line]), present), running);
const closed = { 'shop.service': 'stopped', 'billing.service': 'stopped' };

test("the guard of a job's unit is closed on every node, and that of a service where it is stopped", () => {
  expect(guardsOn('n1', running)).toEqual({ ...closed, 'shop.service': 'running' });
  expect(guardsOn('n2', running)).toEqual(closed);
});

test("a node's maintenance opens only the guards of what runs there, and keeps them for the next boot", () => {
  expect(guardsOn('n2', after('node maintenance n2'))).toEqual(closed);
  expect(guardsOn('n1', after('node maintenance n1'))).toEqual({
    'shop.service': 'running',
    'billing.service': 'running',
  });
  expect(guardsOn('n2', after('node maintenance n2', 'resource stop shop'))).toEqual(closed);
});

test("the cluster's maintenance opens every guard", () => {
  expect(guardsOn('n2', after('configure property maintenance-mode=true'))).toEqual({});
});

test('the maintenance of a service opens its guard on every node', () => {
  expect(guardsOn('n2', after('resource maintenance shop on'))).toEqual({ 'billing.service': 'stopped' });
});
