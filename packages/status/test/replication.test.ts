/** What agents report about their replicas is part of the status, the resilience analysis and the warnings before a drain. */
import type { StatusReport } from '@systole/api';
import { type Cib, parseReplication } from '@systole/cib';
import { refusalOfBrokenPromotion, unfitTarget } from '@systole/diagnostics/questions/broken-promotions';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { noFacts } from '@systole/diagnostics/findings/facts';
import { collectFindings } from '@systole/diagnostics/findings/findings';
import { replicasIn } from '@systole/diagnostics/findings/replicas';
import { awaitedReplica } from '@systole/diagnostics/findings/switchover';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { type Injections, inject } from '@systole/pe';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, edited, fence, factsOf, predict, present, replicated, warningsBefore } from './resilience-support.ts';

const statusOf = (cib: Cib): StatusReport =>
  ({
    ...factsOf(cib).report,
    quorate: true,
    dc: 'n1',
    transition: { state: 'idle' },
    fencing: [],
  }) as unknown as StatusReport;

const resilienceOf = async (cib: Cib) => summarizeLosses(await analyzeLosses(factsOf(cib), predict), []);

function injected(cib: Cib, injections: Injections): Cib {
  const result = inject(cib, injections, present.now);
  if (!result.ok) throw new Error(result.error.join());
  return result.value;
}

test.for([
  ['in-sync', { state: 'in-sync' }],
  [
    'catching-up lag=1048576B: copying from n1',
    { state: 'catching-up', lagBytes: 1_048_576, cause: 'copying from n1' },
  ],
  ['broken lag=4.5s: FATAL:\n \u001B[2Jno', { state: 'broken', lagSeconds: 4.5, cause: String.raw`FATAL: \x1b[2Jno` }],
  [`broken: ${'x'.repeat(400)}`, { state: 'broken', cause: `${'x'.repeat(300)}…` }],
  ['in-sync lag=5', { state: 'invalid', cause: 'in-sync lag=5' }],
  ['invalid', { state: 'invalid', cause: 'invalid' }],
  ['', undefined],
] as const)('the report %j is parsed', ([value, replication]) => {
  expect(parseReplication(value)).toEqual(replication);
});

test.for([
  ['in-sync', 'in-sync', 'OK: 3 of 3'],
  ['catching-up lag=1536B', 'in-sync', 'OK: 3 of 3'],
  ['catching-up lag=1536B', 'broken', 'WARNING: the replica of db on n2 is catching up (1.5 KiB behind); the replica'],
  [
    'in-sync',
    'broken lag=45s: no route',
    'WARNING: the replica of db on n3 is broken (at least 45 s behind): no route (',
  ],
  ['ok', 'in-sync', 'WARNING: the replica of db on n2 has an invalid replication report: ok ('],
] as const)('with replicas that are %s and %s, the status is %s', ([n2, n3, text]) => {
  expect(simpleStatus(statusOf(replicated({ n2, n3 })), present.now).slice(0, text.length)).toBe(text);
});

test('the report of a primary, a stopped instance or a lost node is ignored', () => {
  const cib = replicated({ n1: 'broken', n2: 'broken', n3: 'in-sync' });
  const { resources } = statusOf(injected(settled(edited(cib, ['node standby n2']), present), { nodesFailed: ['n3'] }));
  expect(resources.filter(({ replication }) => replication !== undefined)).toEqual([]);
});

test.for([true, false])('no survival is claimed without a replica in sync (they have scores: %s)', async (isScored) => {
  expect(await resilienceOf(replicated({ n2: 'broken lag=9s: no route', n3: 'catching-up' }, isScored))).toMatchObject({
    state: 'degraded',
    summary:
      'Would not survive the loss of n1: db could not be promoted on another node, because the replica on n2 is broken (no route), the replica on n3 is catching up',
    fix: expect.stringContaining('repair the replication of db on n2') as string,
  });
});

test('one replica that is in sync, or whose agent reports nothing, is enough', async () => {
  expect((await resilienceOf(replicated({ n2: 'broken', n3: 'in-sync' }))).state).toBe('resilient');
  expect((await resilienceOf(replicated({ n2: 'broken' }))).state).toBe('resilient');
});

test('no survival is claimed if a stale replica would be preferred to one that is in sync', async () => {
  const cib = withAttributeUpdate(replicated({ n2: 'in-sync', n3: 'broken' }), {
    node: 'n3',
    values: { 'master-db': '7' },
  });
  expect(await resilienceOf(cib)).toMatchObject({
    summary: 'Would not survive the loss of n1: db would be promoted on n3, although the replica on n3 is broken',
    fix: expect.stringContaining('repair the replication of db on n3') as string,
  });
});

test.for([
  ['a stale replica', 2, 'broken', ['db']],
  ['a replica that is in sync', 2, 'in-sync', []],
  ['no replica', 1, 'in-sync', []],
] as const)('the loss of the primary of a bundle with %s is predicted', ([, replicas, report, stranded]) => {
  let cib = cluster([
    fence,
    'primitive db ocf:heartbeat:Stateful op monitor interval=10s',
    `bundle box podman image=db replicas=${replicas} promoted-max=1 network control-port=3121 primitive db`,
  ]);
  cib = withAttributeUpdate(cib, { node: 'box-0', values: { 'master-db': '10' } });
  if (replicas > 1)
    cib = withAttributeUpdate(cib, { node: 'box-1', values: { 'master-db': '5', 'replication-db': report } });
  cib = settled(cib, present);
  const [host = ''] = statusOf(cib).resources.find(({ role }) => role === 'Promoted')?.nodes ?? [];
  expect(strandedServices(cib, host, present).resources).toEqual(stranded);
});

test('a missing primary is explained by its stale replicas, in one incident', () => {
  const stale = replicated({ n2: 'broken: no route', n3: 'catching-up' });
  const report = statusOf(settled(injected(stale, { nodesDown: ['n1'] }), present));
  const [first, ...others] = incidentsOf({ ...report, troubles: collectFindings(report, present.now) }, present.now);
  expect(first).toMatchObject({
    level: 'down',
    title: 'dbs is down',
    reason: 'n1 is offline, and may have the newest data',
    details: ['node n1 is offline'],
    next: expect.stringMatching(/^Bring back n1: power it on/) as string,
  });
  expect(others.flatMap(({ codes }) => codes)).toEqual([]);
});

test.for([
  ['role=Promoted', 'in-sync', 'it is banned from n1, and no other replica is in sync'],
  ['', 'in-sync', 'it is banned from n1, and no other replica is in sync'],
  ['role=Promoted', 'broken', 'no replica is in sync'],
] as const)('a missing primary is explained by a ban (%j) on a node that is %s: %s', ([role, n1, reason]) => {
  const cib = replicated({ n1, n2: 'broken', n3: 'catching-up' });
  const report = statusOf(settled(edited(cib, [`configure location cli-ban-dbs-on-n1 dbs ${role} -inf: n1`]), present));
  const facts = { ...noFacts, leftovers: [{ id: 'cli-ban-dbs-on-n1', resource: 'dbs', node: 'n1', isBan: true }] };
  const [first] = incidentsOf({ ...report, troubles: collectFindings(report, present.now, facts) }, present.now, facts);
  expect(first).toMatchObject({ title: 'dbs has no primary', reason });
  expect(first?.next?.includes('systole resource clear dbs')).toBe(n1 === 'in-sync');
});

test.for([
  [['node standby n1'], 'broken', true],
  [['node standby n1'], 'in-sync', false],
  [['node standby n1', 'node standby n3'], 'in-sync', true],
  [['node standby n2'], 'broken', false],
] as const)('%j, with n2 broken and n3 %s, takes the only current copy down: %s', async ([lines, n3, isWarned]) => {
  const cib = replicated({ n2: 'broken', n3 });
  const weakPoints = await warningsBefore(cib, lines);
  expect(weakPoints.some(({ text }) => text.includes('n1 has the only current copy of db'))).toBe(isWarned);
});

const primaryAfter = (cib: Cib): string | undefined =>
  statusOf(settled(cib, present)).resources.find(({ role }) => role === 'Promoted')?.nodes[0];

test('neither a preference nor a drain hands the primary to a broken replica that has a score', () => {
  const preferring = ['configure location prefer dbs role=Promoted inf: n2'];
  const cib = replicated({ n2: 'broken', n3: 'in-sync' }, true);
  expect(primaryAfter(edited(replicated({ n2: 'in-sync' }), preferring))).toBe('n2');
  expect(primaryAfter(edited(cib, preferring))).toBe('n1');
  expect(primaryAfter(edited(cib, [...preferring, 'node standby n1']))).toBe('n3');
});

test('if the primary has to leave, the same plan promotes a broken replica whose agent allows that', () => {
  const cib = replicated({ n2: 'broken', n3: 'broken' }, true);
  const changes = plannedChanges(edited(cib, ['node standby n1']), present);
  expect(changes.filter(({ change }) => change === 'promote')).toHaveLength(1);
});

test('in a failover, the score decides among replicas that have all lost their connection', () => {
  const cib = replicated({ n2: 'broken', n3: 'broken' }, true);
  expect(primaryAfter(injected(cib, { nodesFailed: ['n1'] }))).toBe('n2');
});

test.for([
  [['node standby n1'], 'broken', true],
  [['configure location away dbs role=Promoted -inf: n1'], 'broken', true],
  [['node standby n1'], 'in-sync', false],
  [['node standby n2'], 'broken', false],
  [['resource stop dbs'], 'broken', false],
  [['resource demote dbs'], 'broken', false],
  [['node standby n1 n2 n3'], 'broken', false],
] as const)('%j, with n2 broken and n3 %s, is refused: %s', ([lines, n3, isRefused]) => {
  for (const isScored of [true, false]) {
    const cib = replicated({ n2: 'broken: StandAlone', n3 }, isScored);
    expect(refusalOfBrokenPromotion(cib, edited(cib, lines), present)).toEqual(
      isRefused ? expect.stringMatching(/promoted on n2.*n2 is broken \(StandAlone\)\. Repair/) : undefined,
    );
  }
});

test.for([
  [false, expect.stringMatching(/left without a primary.*Wait until it is in sync/)],
  [true, undefined],
])(
  'a drain toward replicas that are catching up is refused unless their agent allows a promotion: %s',
  ([isScored, refusal]) => {
    const cib = replicated({ n2: 'catching-up', n3: 'catching-up' }, isScored);
    for (const line of ['node standby n1', 'configure location away dbs role=Promoted -inf: n1'])
      expect(refusalOfBrokenPromotion(cib, edited(cib, [line]), present)).toEqual(refusal);
  },
);

test.for(['-INFINITY', null])(
  'a preference for a replica that is catching up, with the score %s, is deferred',
  (score) => {
    const values = { 'master-db': score };
    const cib = withAttributeUpdate(replicated({ n2: 'catching-up' }), { node: 'n2', values });
    const after = edited(cib, ['configure location move dbs role=Promoted inf: n2']);
    expect([refusalOfBrokenPromotion(cib, after, present), primaryAfter(after)]).toEqual([undefined, 'n1']);
    expect(unfitTarget(cib, ['db'], 'n2', present)).toMatchObject({ resource: 'db', node: 'n2' });
    expect(primaryAfter(withAttributeUpdate(after, { node: 'n2', values: { 'master-db': '5' } }))).toBe('n2');
  },
);

test('the primary is not demoted for a replica of a bundled agent that has not started', () => {
  const lines = ['primitive db ocf:systole:pgsql', 'clone dbs db meta promotable=true', 'location off dbs -inf: n2'];
  const alone = settled(
    withAttributeUpdate(cluster([fence, ...lines]), { node: 'n1', values: { 'master-db': '10' } }),
    present,
  );
  const moving = edited(alone, ['configure delete off', 'configure location move dbs role=Promoted inf: n2']);
  expect(plannedChanges(moving, present).map(({ change }) => change)).toEqual(['start']);
  expect(primaryAfter(withAttributeUpdate(moving, { node: 'n2', values: { 'master-db': '5' } }))).toBe('n2');
});

test('a move waits only for a replica of its own service that is catching up or about to start', () => {
  const awaited = (cib: Cib, state: string, only = ['db']) =>
    awaitedReplica({ status: statusOf(cib), isIdle: state === 'idle' }, ['n1', 'n3'], only);
  const behind = replicated({ n2: 'catching-up', n3: 'in-sync' });
  expect(awaited(behind, 'idle')).toBe('the replica of db on n2 is catching up');
  expect(awaited(behind, 'idle', ['web'])).toBeUndefined();
  for (const reports of [{ n2: 'in-sync' }, { n2: 'broken' }, {}])
    expect(awaited(replicated(reports), 'busy')).toBeUndefined();
  const stopped = edited(settled(edited(behind, ['node standby n2']), present), ['node online n2']);
  expect([awaited(stopped, 'busy'), awaited(stopped, 'idle')]).toEqual([
    'no replica of db has started that could take over',
    undefined,
  ]);
});

test('during maintenance, a replica is no longer known to be in sync, but a broken one stays broken', () => {
  const cib = edited(replicated({ n2: 'in-sync', n3: 'broken' }), ['configure property maintenance-mode=true']);
  expect(
    replicasIn(statusOf(cib).resources)
      .map(({ replication }) => replication.state)
      .toSorted(),
  ).toEqual(['broken', 'unknown']);
});

test('the fix for a standby that is not set up yet is its setup', async () => {
  const bans = ['location dbs-not-set-up-on-n2 dbs -inf: n2', 'location dbs-not-on-n3 dbs -inf: n3'];
  const cib = edited(
    replicated({}),
    bans.map((ban) => `configure ${ban}`),
  );
  const resilience = JSON.stringify(await resilienceOf(settled(cib, present)));
  expect(resilience).toContain('add the standby: systole postgresql setup');
  expect(resilience).not.toContain('configure edit');
});
