/** The status, the resilience analysis and the checks before a switchover agree on whether a database's standby can take over. */
import type { StatusReport } from '@systole/api';
import { standbyLabel } from '@systole/api/resource-rows';
import { type Cib, nodeFacts } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { collectFindings } from '@systole/diagnostics/findings/findings';
import { mariadbFindings } from '@systole/diagnostics/findings/mariadb';
import { soleCopiesOn } from '@systole/diagnostics/findings/replicas';
import { awaitedReplica } from '@systole/diagnostics/findings/switchover';
import { refusalOfBrokenPromotion, unfitTarget } from '@systole/diagnostics/questions/broken-promotions';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { expect, test } from 'vitest';
import { assumptionOf } from '../src/resilience/assumptions.ts';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, edited, factsOf, fence, predict, present } from './resilience-support.ts';

type Attributes = Readonly<Record<string, string | null>>;

const standby = (report: string, score: string | null = '100'): Attributes => ({
  'replication-server': report,
  'master-server': score,
});
const verdict = { state: 'unreachable', reason: 'no-answer', cause: 'timed out', isAvoided: true, callId: 1000 };
const ready = standby('in-sync');
const blocked = { ...ready, [`${nodeFacts.reachability.name}db`]: JSON.stringify(verdict) };
const pause = { state: 'unverified', reason: 'paused', callId: 1000 };
const paused = { ...ready, [`${nodeFacts.reachability.name}db`]: JSON.stringify(pause) };
const waiting = standby('in-sync: a failover would wait for n3', '-INFINITY');
const behind = standby('catching-up lag=30s: applying its backlog [code=intact]', '-INFINITY');
const replaying = standby('catching-up lag=4096B: WAL replay is more than 15 s behind');
const asynchronous = standby('asynchronous', null);
const broken = standby('broken: no route', '-INFINITY');

const withValues = (cib: Cib, values: Readonly<Record<string, Attributes>>): Cib =>
  Object.entries(values).reduce((all, [node, one]) => withAttributeUpdate(all, { node, values: one }), cib);

function database(n2: Attributes, n3: Attributes, agent = 'mariadb', n1: Attributes = {}): Cib {
  const cib = cluster([
    fence,
    `primitive server ocf:systole:${agent} op monitor interval=3s op monitor interval=2s role=Promoted`,
    'clone db server meta promotable=true',
    'primitive ip ocf:systole:vip params ip=10.0.0.9',
    'colocation ip-with-primary inf: ip db:Promoted',
  ]);
  return settled(withValues(cib, { n1: { 'master-server': '1000', ...n1 }, n2, n3 }), present);
}

const statusOf = (cib: Cib): StatusReport =>
  ({ ...factsOf(cib).report, quorate: true, dc: 'n1', transition: { state: 'idle' }, fencing: [] }) as never;
const resilienceOf = async (cib: Cib) => summarizeLosses(await analyzeLosses(factsOf(cib), predict), []);
const primaryOf = (cib: Cib): string | undefined =>
  statusOf(settled(cib, present)).resources.find(({ role }) => role === 'Promoted')?.nodes[0];

function without(node: string, cib: Cib): Cib {
  const result = inject(cib, { nodesFailed: [node], hasWatchdog: true, hasQuorum: true }, present.now);
  if (!result.ok) throw new Error(result.error.join());
  return settled(result.value, present);
}

/** What the status, the analysis, a drain and `node standby` report about n2, while n3 is broken. */
async function reportsOn(cib: Cib): Promise<readonly (string | undefined)[]> {
  const { resources } = statusOf(cib);
  const { replication } = resources.find(({ rsc, nodes }) => rsc === 'server' && nodes.includes('n2')) ?? {};
  return [
    replication && standbyLabel(replication),
    (await resilienceOf(cib)).summary,
    soleCopiesOn(resources, ['n1'])[0]?.text,
    refusalOfBrokenPromotion(cib, edited(cib, ['node standby n1']), present),
  ];
}

test.for(['mariadb', 'redis', 'pgsql'])('a standby of %s that can be promoted is no obstacle', async (agent) => {
  expect(await reportsOn(database(standby('in-sync lag=4s'), broken, agent))).toEqual([
    'in sync, at least 4 s behind, can be promoted',
    expect.stringMatching(/^Survives/u),
    undefined,
    undefined,
  ]);
});

test.for([
  ['mariadb', waiting, {}, 'a failover would wait for n3'],
  ['mariadb', behind, {}, 'applying its backlog'],
  ['mariadb', blocked, {}, 'clients cannot connect: timed out'],
  ['redis', blocked, {}, 'clients cannot connect: timed out'],
  ['pgsql', blocked, {}, 'clients cannot connect: timed out'],
  ['redis', ready, { 'server-lag': 'n22=4 n2=20' }, 'its lag exceeds max_lag (10 s)'],
  ['pgsql', replaying, {}, 'WAL replay is more than 15 s behind'],
] as const)('a standby of %s with %j and %j is rejected everywhere, because %s', async ([agent, n2, n1, reason]) => {
  const reports = await reportsOn(database(n2, broken, agent, n1));
  for (const report of reports) expect(report).toContain(`(${reason})`);
  expect(reports.join()).not.toMatch(/Survives|, can be promoted|intact/u);
});

test('a standby that is in sync has no finding, even if it cannot be promoted', () => {
  const codes = collectFindings(statusOf(database(waiting, waiting)), present.now).map(({ code }) => code);
  expect(codes.filter((code) => code.startsWith('replica.'))).toEqual([]);
});

test('an unreachable standby is promoted only if there is no other, or an operator chooses it', async () => {
  expect(primaryOf(without('n1', database(ready, ready)))).toBe('n2');
  expect(primaryOf(without('n1', database(blocked, broken)))).toBe('n2');
  const cib = database(blocked, ready);
  expect(primaryOf(without('n1', cib))).toBe('n3');
  expect(primaryOf(edited(cib, ['configure location move db role=Promoted inf: n2']))).toBe('n2');
  expect((await resilienceOf(cib)).state).toBe('resilient');
  expect(assumptionOf(statusOf(cib))?.fix).toBe('check the firewall on n2');
});

test.for(['mariadb', 'redis', 'pgsql'])(
  'standbys of %s do not count while their failed probes are paused, but one is still promoted',
  async (agent) => {
    const cib = database(paused, paused, agent);
    for (const report of await reportsOn(cib)) expect(report).toContain('its latest client probe failed');
    expect((await resilienceOf(cib)).state).toBe('degraded');
    expect(primaryOf(cib)).toBe('n1');
    expect(primaryOf(without('n1', cib))).toBe('n2');
  },
);

test('a standby whose failed probes are paused ranks between a reachable one and an unreachable one', () => {
  expect(primaryOf(without('n1', database(paused, ready)))).toBe('n3');
  expect(primaryOf(without('n1', database(blocked, paused)))).toBe('n3');
  expect(primaryOf(without('n1', database(paused, broken)))).toBe('n2');
});

test('an asynchronous standby is a target for a switchover, but not for a failover', async () => {
  expect(unfitTarget(database(ready, asynchronous, 'pgsql'), ['server'], 'n3', present)).toBeUndefined();
  expect(await resilienceOf(database(broken, asynchronous, 'pgsql'))).toMatchObject({
    state: 'degraded',
    fix: expect.stringContaining('repair the replication of server on n2') as string,
  });
});

test.for([
  [standby('in-sync lag=2s'), ready, 'the replica of server on n2 is at least 2 s behind'],
  [waiting, broken, 'the replica of server on n2 cannot be promoted (a failover would wait for n3)'],
  [behind, broken, 'the replica of server on n2 is catching up (at least 30 s behind)'],
  [replaying, asynchronous, 'the replica of server on n2 is catching up (4 KiB behind)'],
  [behind, ready, undefined],
  [standby('in-sync lag=4096B'), broken, undefined],
  [blocked, broken, undefined],
] as const)('with %j and %j, a drain of the primary waits because: %s', ([n2, n3, reason]) => {
  expect(awaitedReplica({ status: statusOf(database(n2, n3)), isIdle: true }, ['n1'])).toBe(reason);
});

test.for([
  ['broken: waiting for n3, which may have newer data', /^bring back db on n3, which may have newer data; /u],
  ['broken: it has old data; force n1', /^see the report from n1: it has old data; force n1$/u],
] as const)('without a primary, the advice follows the report "%s"', ([report, advice]) => {
  const stale = standby(report, '-INFINITY');
  const cib = without('n3', database(stale, stale, 'mariadb', stale));
  const findings = collectFindings(statusOf(cib), present.now);
  expect(findings.find(({ code }) => code === 'resource.unpromoted')?.advice).toMatch(advice);
});

test.for([
  [null, []],
  [
    '{"otherEngines":["shop.visits (MEMORY)"],"keyless":["shop.log","shop.old"]}',
    [
      'warning: server has tables that do not use InnoDB: shop.visits (MEMORY)',
      'note: server has tables without a primary key: shop.log, shop.old',
    ],
  ],
  ['{"otherEngines":[],"keyless":["shop.log"]}', ['note: server has tables without a primary key: shop.log']],
  ['{"keyless":1}', ["warning: the storage engines of server's tables are unknown"]],
  ['null', ["warning: the storage engines of server's tables are unknown"]],
] as const)("MariaDB's weak tables %s are reported", ([value, expected]) => {
  const findings = mariadbFindings(database(ready, ready, 'mariadb', { 'server-weak-tables': value }));
  expect(findings.map(({ level, text }) => `${level}: ${text}`)).toEqual(expected);
});
