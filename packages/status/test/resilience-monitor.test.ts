import type { ResiliencePreviewRequest, StatusReport } from '@systole/api';
import { type Cib, diff, nodeFacts } from '@systole/cib';
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';
import { inject } from '@systole/pe';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { withAttributes } from '../../crm/src/status/node-state.ts';
import { pendingFenceChecks } from '../src/resilience/fence-checks.ts';
import { readinessIn } from '../src/resilience/readiness.ts';
import { ResilienceMonitor } from '../src/resilience-monitor.ts';
import type { StatusSources } from '../src/status-sources.ts';
import { cluster, edited, factsOf, fence, names, present, web } from './resilience-support.ts';

const many = Array.from({ length: 101 }, (_, index) => `primitive r${index} ocf:heartbeat:Dummy`);

function withFenceChecksPassed(cib: Cib): Cib {
  const byMember = Map.groupBy(
    pendingFenceChecks(factsOf(cib, { readiness: readinessIn(cib) })),
    ({ member }) => member,
  );
  return [...byMember].reduce((before, [member, checks]) => {
    const fenceChecks = Object.fromEntries(checks.map(({ id }) => [id, 'ok']));
    return withAttributes(before, member, { [nodeFacts.readiness.name]: JSON.stringify({ fenceChecks }) });
  }, cib);
}

/** Each prediction takes `questionMs` on the monitor's clock. */
function monitorOf(unchecked: Cib, { questionMs = 0, fails = false, hangs = false, state = 'idle', quorum = 2 } = {}) {
  const cib = withFenceChecksPassed(unchecked);
  const asked: string[] = [];
  const clock = { offsetMs: 0 };
  const voters = [1, 2, 3].map((node) => ({ node, votes: 1 }));
  const memory = { base: { generation: 0, revision: 0, voters, deviceVotes: 0 }, lastQuorateMembers: [1, 2, 3] };
  const node = {
    self: 'n1',
    cib,
    controller: { state: { isSettled: true, members: [] } },
    network: { links: [{ id: 0 }, { id: 1 }] },
    quorumSettings: {},
    fencingAssessment: { proofs: [], unusable: [], powerOns: [] },
    messagingStatus: () => ({ peers: [], memory }),
    nodeName: (id: number) => names[id - 1],
  } as unknown as ClusterNode;
  const ask: StatusSources['predict'] = (query, given) => {
    asked.push(query.type);
    if (hangs) return Promise.withResolvers<never>().promise;
    return Promise.resolve(
      fails ? { ok: false, code: 'timedOut', message: '' } : { ok: true, value: predict(query, given, present) },
    );
  };
  const { report } = factsOf(cib);
  const monitor = new ResilienceMonitor({
    sources: {
      node,
      predict: ask,
      now: () => instant(clock.offsetMs + asked.length * questionMs),
      wall: () => present.now,
      timeZone: 'UTC',
      isQuorum: (nodes) => nodes.length >= quorum,
    },
    report: () => Promise.resolve({ ...report, quorate: true, transition: { state } } as StatusReport),
  });
  const lowered = async (request: ResiliencePreviewRequest): Promise<readonly string[]> =>
    (await monitor.preview(request)).lowered.map(({ kind, name }) => `${kind} ${name}`);
  return { monitor, asked, lowered, clock };
}

const change = (cib: Cib, ...lines: readonly string[]): ResiliencePreviewRequest => ({
  change: diff(cib, edited(cib, lines)),
});

describe('the preview', () => {
  const cib = cluster([fence, ...web]);

  test('covers votes and links', async () => {
    const { lowered } = monitorOf(cib);
    expect(await lowered({ quorum: { votes: { n1: 2 } } })).toEqual(['node n1']);
    expect(await lowered({ quorum: { votes: { n1: 2 }, auto_tie_breaker: ['n2'] } })).toEqual([]);
    expect(await lowered({ removedLink: 1 })).toEqual(['link 0']);
  });

  test('works while an earlier command is still in progress', async () => {
    const busy = edited(cib, ['node standby n1']);
    const { lowered } = monitorOf(busy, { state: 'busy' });
    expect(await lowered(change(busy, 'node standby n2'))).toEqual(['node n3']);
  });

  test('names the other weak points that a change creates', async () => {
    const pair = cluster([`${fence} params pcmk_delay_base=n1:15s`, ...web], ['n1', 'n2']);
    const { monitor } = monitorOf(pair, { quorum: 1 });
    const { weakPoints = [] } = await monitor.preview(change(pair, 'resource param fence delete pcmk_delay_base'));
    expect(weakPoints.map(({ text }) => text)).toEqual([expect.stringContaining('fence each other')]);
  });
});

test('the status waits for the analysis of a small cluster, but not indefinitely', async () => {
  const cib = cluster([fence, ...web]);
  expect(await monitorOf(cib).monitor.current('background')).toMatchObject({ state: 'resilient' });
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const result = monitorOf(cib, { hangs: true }).monitor.current('background');
  await vi.advanceTimersByTimeAsync(60_000);
  expect((await result).summary).toContain('the analysis is still running');
});

test('the analysis of a small cluster is repeated some time after a prediction has failed', async () => {
  const { monitor, asked, clock } = monitorOf(cluster([fence, ...web]), { fails: true });
  await monitor.current('wait');
  await monitor.current('wait');
  expect(asked).toHaveLength(1);
  clock.offsetMs += 61_000;
  await monitor.current('wait');
  expect(asked).toHaveLength(2);
});

describe('survival is not promised', () => {
  const cib = cluster([fence, ...web]);
  const summaryWith = async (changes: (fenceChecks: Record<string, string>) => Record<string, object>) => {
    const all = Object.fromEntries(pendingFenceChecks(factsOf(cib)).map(({ id }) => [id, 'ok']));
    const reported = names.reduce((before, node) => {
      const readiness = JSON.stringify({ fenceChecks: all, ...changes(all)[node] });
      return withAttributes(before, node, { [nodeFacts.readiness.name]: readiness });
    }, cib);
    return (await monitorOf(reported).monitor.current('wait')).summary;
  };

  test('if every query of a fence device was interrupted', async () => {
    const { id = '', member = '', target } = pendingFenceChecks(factsOf(cib))[0] ?? {};
    expect(await summaryWith((all) => ({ [member]: { fenceChecks: { ...all, [id]: 'busy' } } }))).toBe(
      `Probably survives the loss of any one node, but fence device fence has been too busy to report the power state of ${target}`,
    );
  });

  test('if a standby could not rehearse the start', async () => {
    expect(await summaryWith(() => ({ n2: { untested: ['web'] } }))).toBe(
      'Probably survives the loss of any one node, but n2 could not test whether web would start there',
    );
    expect(await summaryWith(() => ({ n1: { untested: ['web'] } }))).toBe('Survives the loss of any one node');
  });
});

test('a preview warns if it has no time to predict whether a service moves to an unready node', async () => {
  const cib = cluster([fence, ...web]);
  const fenceChecks = Object.fromEntries(pendingFenceChecks(factsOf(cib)).map(({ id }) => [id, 'ok']));
  const readiness = JSON.stringify({ fenceChecks, missing: [{ what: '/srv/run.sh', resource: 'web' }] });
  const unready = withAttributes(cib, 'n2', { [nodeFacts.readiness.name]: readiness });
  const { weakPoints } = await monitorOf(unready, { questionMs: 9900 }).monitor.preview(
    change(unready, 'node standby n1'),
  );
  expect(weakPoints).toMatchObject([
    { text: 'a service may move to a node where it cannot start (n2); the moves could not be predicted in time' },
  ]);
});

describe('a large cluster', () => {
  const cib = cluster([fence, ...web, ...many]);
  const bans = change(cib, 'resource ban web n2', 'resource ban web n3');

  test('is analyzed once', async () => {
    const { monitor, asked } = monitorOf(cib);
    expect(await monitor.current('background')).toMatchObject({ state: 'unknown' });
    expect(await monitor.current('wait')).toMatchObject({ state: 'resilient' });
    expect(await monitor.current('background')).toMatchObject({ state: 'resilient' });
    expect(asked).toEqual(['nodeLoss', 'nodeLoss', 'nodeLoss']);
  });

  test('has its fencing and quorum checked without waiting', async () => {
    const { monitor } = monitorOf(edited(cib, ['resource param fence set pcmk_host_list n1,n2']));
    expect((await monitor.current('background')).summary).toContain('n3 cannot be fenced');
  });

  test('is not analyzed again right after a prediction has failed', async () => {
    const { monitor, asked } = monitorOf(cib, { fails: true });
    expect((await monitor.current('wait')).summary).toContain('exceeded its time or memory limit');
    await monitor.current('wait');
    expect(asked).toHaveLength(1);
  });

  test('has its placement previewed, as far as time allows', async () => {
    expect(await monitorOf(cib).lowered(bans)).toEqual(['node n1']);
    const { monitor, asked } = monitorOf(cib, { questionMs: 1500 });
    expect((await monitor.preview(bans)).unchecked).toEqual(expect.arrayContaining(['n2', 'n3']));
    expect(asked).toEqual(['settle', 'nodeLoss']);
  });
});

test('no prediction is made while an unclean node blocks recovery', async () => {
  const failed = inject(cluster([fence, ...web]), { nodesFailed: ['n3'] }, present.now);
  if (!failed.ok) throw new Error(failed.error.join());
  expect(await monitorOf(failed.value).monitor.current('wait')).toMatchObject({
    state: 'unknown',
    summary: 'Resilience is unknown: recovery is blocked until n3 is fenced',
  });
});

test('the results of the standby checks need no prediction', async () => {
  const failed = { kind: 'command', node: 'n2', resource: 'web', primitives: ['web'], text: 'the test failed' };
  const tolerated = { ...failed, kind: 'files', toleratedUntil: present.now + 1000 };
  const attributes = { [nodeFacts.standbyProblems.name]: JSON.stringify([failed, tolerated]) };
  const { monitor, asked } = monitorOf(withAttributes(cluster([fence, ...web]), 'n1', attributes));
  expect(await monitor.withoutAnalysis()).toMatchObject({ standbyProblems: [failed], recentDifferences: [tolerated] });
  expect(asked).toEqual([]);
});
