import type { ResiliencePreviewRequest, StatusReport } from '@systole/api';
import { type Cib, diff } from '@systole/cib';
import { answerQuestion } from '@systole/diagnostics/questions/answer-question';
import { instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';
import { inject } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { ResilienceMonitor } from '../src/resilience-monitor.ts';
import type { StatusSources } from '../src/status-sources.ts';
import { cluster, edited, factsOf, fence, names, present, web } from './resilience-support.ts';

const many = Array.from({ length: 101 }, (_, index) => `primitive r${index} ocf:heartbeat:Dummy`);

/** Each question to the query process takes `questionMs` on the monitor's clock. */
function monitorOf(cib: Cib, { questionMs = 0, fails = false, state = 'idle', quorum = 2 } = {}) {
  const asked: string[] = [];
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
  const ask: StatusSources['answers']['ask'] = (question, given) => {
    asked.push(question.type);
    const noAgents = { names: () => [], describe: () => undefined } as never;
    return Promise.resolve(
      fails ? { ok: false, code: 'timedOut', message: '' } : answerQuestion(question, given, present, noAgents),
    );
  };
  const { report } = factsOf(cib);
  const monitor = new ResilienceMonitor({
    sources: {
      node,
      answers: { ask },
      now: () => instant(asked.length * questionMs),
      wall: () => present.now,
      timeZone: 'UTC',
      isQuorum: (nodes) => nodes.length >= quorum,
    },
    report: () => Promise.resolve({ ...report, quorate: true, transition: { state } } as StatusReport),
  });
  const lowered = async (request: ResiliencePreviewRequest): Promise<readonly string[]> =>
    (await monitor.preview(request)).lowered.map(({ kind, name }) => `${kind} ${name}`);
  return { monitor, asked, lowered };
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

describe('a large cluster', () => {
  const cib = cluster([fence, ...web, ...many]);
  const bans = change(cib, 'resource ban web n2', 'resource ban web n3');

  test('is analyzed once, in the query process', async () => {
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

  test('is not analyzed again right after the query process has failed', async () => {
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
