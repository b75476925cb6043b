/** The cost and freshness of the status under frequent changes and requests. */
import { setImmediate } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { instant } from '@systole/kernel';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { SharedStatus } from '../src/shared-status.ts';
import { largeCib, withCib } from '../../daemon/test/http/large-cluster.ts';
import { OneNode } from '../../daemon/test/http/one-node.ts';

/** The simulated cost of evaluating the CIB. */
const costMs = 100;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

/** A node with this CIB, and a clock that advances only when the CIB is evaluated. */
function busy() {
  const one = new OneNode();
  const state = { cib: largeCib(12, 2), clock: 1_900_000_000_000 };
  const node = withCib(one.node, () => state.cib);
  const sources = { ...one.backend, node, now: () => instant(state.clock), wall: () => (state.clock += costMs) };
  return { state, status: new SharedStatus(sources, one.events) };
}

/** Returns the CIB with this service's history removed from all nodes. */
const without = ({ status, ...rest }: Cib, id: string): Cib => ({
  ...rest,
  status: {
    ...status,
    nodes: status.nodes.map((node) => ({ ...node, history: node.history.filter((one) => one.id !== id) })),
  },
});

const isThere = ({ resources }: Pick<StatusReport, 'resources'>, id: string): boolean =>
  resources.some((row) => row.id === id && row.nodes.length > 0);

test('concurrent requests wait and share one status, which is never older than the request', async () => {
  const { state, status } = busy();
  expect(isThere(await status.current(), 'service-0')).toBe(true);
  await setImmediate();
  state.cib = without(state.cib, 'service-0');
  const answers = Array.from({ length: 5 }, () => status.current());
  state.cib = without(state.cib, 'service-1');
  let isAnswered = false;
  void Promise.race(answers).then(() => (isAnswered = true));
  await vi.advanceTimersByTimeAsync(costMs);
  expect(isAnswered).toBe(false);
  // The longest pause. The next timer may be another one, because test files share the process.
  await vi.advanceTimersByTimeAsync(2000);
  const reports = await Promise.all(answers);
  expect(new Set(reports).size).toBe(1);
  expect(reports.map((report) => ['service-0', 'service-1', 'service-2'].map((id) => isThere(report, id)))).toEqual(
    reports.map(() => [false, false, true]),
  );
});

test("a load balancer's health check gets the current state immediately", async () => {
  const { state, status } = busy();
  await status.current();
  expect(isThere(await status.placesOf('service-0'), 'service-0')).toBe(true);
  state.cib = without(state.cib, 'service-0');
  expect(isThere(await status.placesOf('service-0'), 'service-0')).toBe(false);
  expect(isThere(await status.placesOf('service-2'), 'service-2')).toBe(true);
});
