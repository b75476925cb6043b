import type { Loss, StatusReport } from '@systole/api';
import { type Cib, emptyCib, type NodeState, withQuorum } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { epoch } from '@systole/kernel';
import { editByLines } from '@systole/language/edits/line';
import { inject } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { analyzeLosses, type LossFacts } from '../src/resilience/losses.ts';
import { loweredLosses, summarizeLosses } from '../src/resilience/summary.ts';
import { readCib } from '../src/status-report.ts';

const present = { now: 1_800_000_000_000, timeZone: 'UTC' };
const names = ['n1', 'n2', 'n3'];
const fence = 'primitive fence stonith:fence_dummy';
const web = ['primitive web ocf:heartbeat:Dummy', 'location home web 100: n1'];

/** Three nodes on which everything that these statements configure is running. */
function cluster(statements: readonly string[]): Cib {
  const known = { now: present.now, nodes: () => names, stopMs: () => undefined, placesOf: () => [] };
  const lines = [...names.map((name) => `node ${name}`), ...statements].map((line) => `configure ${line}`);
  const configured = withQuorum(
    { ...emptyCib, configuration: editByLines(emptyCib.configuration, lines, known).finish() },
    true,
  );
  const online = inject(configured, { nodesUp: names }, present.now);
  if (!online.ok) throw new Error(online.error.join());
  return settled(online.value, present);
}

function analyze(cib: Cib, more: Partial<LossFacts> = {}): Promise<readonly Loss[]> {
  const quorum: StatusReport['quorum'] = { state: 'held', reason: '' };
  const report = { ...readCib(cib, { isQuorate: true, dc: 'n1', at: present.now, timeZone: 'UTC' }), quorum };
  const facts = { cib, report, links: [0], downLinks: [], at: epoch(present.now), timeZone: 'UTC' };
  return analyzeLosses({ ...facts, isQuorum: (members) => members.length >= 2, ...more }, (given, node) =>
    Promise.resolve(strandedServices(given, node, present)),
  );
}

/** Changes the status of these nodes, and lets the cluster react. */
function on(nodes: readonly string[], cib: Cib, change: (state: NodeState) => Partial<NodeState>): Cib {
  const states = cib.status.nodes.map((state) =>
    nodes.includes(state.name ?? '') ? { ...state, ...change(state) } : state,
  );
  return settled({ ...cib, status: { ...cib.status, nodes: states } }, present);
}

const failedToStart = (resource: string) => (): Partial<NodeState> => ({
  transientAttributes: [{ id: 'status', pairs: [{ name: `fail-count-${resource}#start_0`, value: 'INFINITY' }] }],
});

const notInstalled = ({ history }: NodeState): Partial<NodeState> => ({
  history: history.map((entry) =>
    entry.id === 'web'
      ? { ...entry, operations: entry.operations.map((record) => ({ ...record, exitCode: 5 })) }
      : entry,
  ),
});

const weakestPoint = async (statements: readonly string[], fault = (cib: Cib): Cib => cib): Promise<string> => {
  const { summary, fix } = summarizeLosses(await analyze(fault(cluster(statements))));
  return `${summary} | ${fix}`;
};

describe('the weakest point', () => {
  test('is absent when every node can be lost', async () => {
    expect(summarizeLosses(await analyze(cluster([fence, ...web])))).toMatchObject({
      state: 'resilient',
      summary: 'Survives the loss of any one node',
    });
  });

  test('is a node that no device can fence', async () => {
    expect(await weakestPoint([`${fence} params pcmk_host_list="n1 n2"`, ...web])).toMatch(
      /loss of n3: n3 cannot be fenced.*add n3 to pcmk_host_list or pcmk_host_map of fence/,
    );
  });

  test('is a node whose fencing level names a stopped device', async () => {
    const second = 'primitive pdu stonith:fence_dummy meta target-role=Stopped';
    expect(await weakestPoint([fence, second, 'fencing_topology n2: fence,pdu', ...web])).toMatch(
      /n2 cannot be fenced/,
    );
  });

  test('is a fence device that has failed on every node', async () => {
    expect(await weakestPoint([fence, ...web], (cib) => on(names, cib, failedToStart('fence')))).toMatch(
      /cannot be fenced.*systole resource cleanup fence/,
    );
  });

  test('is a resource that is banned from all other nodes', async () => {
    const bans = ['location cli-ban-web-on-n2 web -inf: n2', 'location cli-ban-web-on-n3 web -inf: n3'];
    expect(await weakestPoint([fence, ...web, ...bans])).toMatch(
      /loss of n1: web could not be recovered \(n2: .*cli-ban-web-on-n2.*systole resource clear web/,
    );
  });

  test('is a resource whose starts have failed on all other nodes', async () => {
    expect(await weakestPoint([fence, ...web], (cib) => on(['n2', 'n3'], cib, failedToStart('web')))).toMatch(
      /loss of n1: web could not be recovered.*systole resource cleanup web/,
    );
  });

  test('is software that is installed on one node only', async () => {
    expect(await weakestPoint([fence, ...web], (cib) => on(['n2', 'n3'], cib, notInstalled))).toMatch(
      /loss of n1: web could not be recovered \(not installed on n2, n3.*systole resource refresh web/,
    );
  });

  test('is a lack of capacity', async () => {
    const full = names.flatMap((name) => [`primitive vm-${name} ocf:heartbeat:Dummy utilization cpu=2`]);
    const capacity = (cib: Cib): Cib => {
      const result = inject(cib, { utilization: names.map((name) => `${name}:cpu=3`) }, present.now);
      return result.ok ? settled(result.value, present) : cib;
    };
    const losses = await analyze(capacity(cluster([fence, 'property placement-strategy=utilization', ...full])));
    expect(summarizeLosses(losses).summary).toMatch(/\(nor of 2 other nodes\): vm-n\d could not be recovered.*cpu/);
  });
});

describe('a link', () => {
  const link = async (more: Partial<LossFacts>) =>
    (await analyze(cluster([fence]), more)).filter(({ kind }) => kind === 'link').map(({ isSurvived }) => isSurvived);

  test('can be lost only if another one works', async () => {
    expect(await link({})).toEqual([false]);
    expect(await link({ links: [0, 1] })).toEqual([true, true]);
    expect(await link({ links: [0, 1], downLinks: [1] })).toEqual([false, true]);
  });
});

test('losing the only fence device stops nothing, but leaves the nodes unfenceable', async () => {
  expect((await analyze(cluster([fence]))).find(({ kind }) => kind === 'fence-device')).toMatchObject({
    isSurvived: true,
    problems: [{ text: 'n1, n2, n3 could no longer be fenced' }],
  });
});

test('a change lowers resilience only if it makes something new fatal', async () => {
  const pinned = ['location only-2 web -inf: n2', 'location only-3 web -inf: n3'];
  const [free, fixed] = [await analyze(cluster([fence, ...web])), await analyze(cluster([fence, ...web, ...pinned]))];
  expect(loweredLosses(free, fixed).map(({ name }) => name)).toEqual(['n1']);
  expect(loweredLosses(fixed, fixed)).toEqual([]);
  expect(loweredLosses(fixed, free)).toEqual([]);
});
