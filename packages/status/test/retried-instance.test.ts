/** The resilience analysis does not count on a clone instance that is starting again after a failure. */
import type { Cib, OperationRecord } from '@systole/cib';
import { strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { inject } from '@systole/pe';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, factsOf, fence, present } from './resilience-support.ts';

const nodes = ['n1', 'n2'];
const running = cluster(
  [fence, 'rsc_defaults self-healing=true', 'primitive shop ocf:heartbeat:Dummy', 'clone shops shop'],
  nodes,
);

const pendingStart: OperationRecord = {
  id: 'shop_pending_0',
  key: 'shop_start_0',
  operation: 'start',
  intervalMs: 0,
  callId: -1,
  exitCode: 193,
  status: -1,
  lastChange: present.now / 1000 + 60,
};

/** The instance on n2 has had these results, and is now starting. */
function startingAfter(...results: readonly string[]): Cib {
  const injected = inject(running, { results }, present.now);
  if (!injected.ok) throw new Error(injected.error.join());
  const { status } = injected.value;
  const states = status.nodes.map((node) => ({
    ...node,
    history: node.history.map((one) =>
      node.name === 'n2' && one.id === 'shop' ? { ...one, operations: [...one.operations, pendingStart] } : one,
    ),
  }));
  return { ...injected.value, status: { ...status, nodes: states } };
}

async function summaryOf(cib: Cib): Promise<string> {
  const facts = factsOf(cib, { membersByAge: nodes, isQuorum: () => true });
  const losses = await analyzeLosses(facts, (input, node) => Promise.resolve(strandedServices(input, node, present)));
  return summarizeLosses(losses, []).summary;
}

test('a first start is expected to succeed', async () => {
  expect(await summaryOf(startingAfter('shop_stop_0@n2=0'))).toBe('Survives the loss of any one node');
});

test('a start that follows a failed one is not', async () => {
  expect(await summaryOf(startingAfter('shop_start_0@n2=1', 'shop_stop_0@n2=0'))).toBe(
    'Would not survive the loss of n1: shop could not be recovered (shop failed to start on n2, and its retry has not succeeded yet)',
  );
});

test('nor is a restart after a crash', async () => {
  expect(await summaryOf(startingAfter('shop_monitor_10000@n2=7', 'shop_stop_0@n2=0'))).toBe(
    'Would not survive the loss of n1: shop could not be recovered (shop failed on n2, and its restart has not succeeded yet)',
  );
});
