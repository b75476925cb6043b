/** The state of whole services, from the CIB to the text of the status. */
import type { ServiceRow, StatusReport } from '@systole/api';
import { describeAddresses } from '@systole/api/service-rows';
import type { Cib } from '@systole/cib';
import { degradedResources } from '@systole/crm';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { collectFindings } from '@systole/diagnostics/findings/findings';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { newProcedure } from '@systole/procedures/driven-record';
import { readCib } from '@systole/status/status-report';
import { expect, test } from 'vitest';
import { renderStatus } from '../../../cli/src/render/status.ts';
import { report } from '../../../diagnostics/test/status-report.ts';
import { cluster, edited, fence, present, replicated } from '../../../status/test/resilience-support.ts';
import { serviceDefinitions, serviceRows } from '../../src/state/service-rows.ts';

const shop = cluster([
  fence,
  'primitive shop-server ocf:heartbeat:Dummy op monitor interval=2s',
  'clone shop shop-server meta hot-standby=true allow-duplicates=true',
  'primitive shop-ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true',
  'colocation shop-ip-with-shop 1000: shop-ip shop',
  'location shop-ip-home shop-ip 50: n1',
  'primitive disk ocf:heartbeat:Dummy',
  'primitive app ocf:heartbeat:Dummy',
  'group wiki disk app',
  'location wiki-home wiki 50: n1',
]);

function statusOf(cib: Cib, more: Partial<StatusReport> = {}): StatusReport {
  const isQuorate = more.quorate ?? true;
  const {
    nodes,
    resources,
    impairedStandbys = [],
  } = readCib(cib, { isQuorate, dc: 'n1', at: present.now, timeZone: 'UTC' });
  const status = report({ nodes, resources, impairedStandbys, ...more });
  return { ...status, services: serviceRows(serviceDefinitions(cib.configuration), status, present.now) };
}

const serviceIn = (cib: Cib, name: string, more: Partial<StatusReport> = {}): ServiceRow | undefined =>
  statusOf(cib, more).services?.find((one) => one.name === name);

const after = (...lines: readonly string[]): Cib => settled(edited(shop, lines), present);

function withLost(node: string): Cib {
  const result = inject(shop, { nodesFailed: [node] }, present.now);
  if (!result.ok) throw new Error(result.error.join());
  return result.value;
}

const failures = [
  { resource: 'shop-server', node: 'n2', operation: 'start', intervalMs: 0, count: 1, last: 1, reason: 'port in use' },
];
const failingOn = (...nodes: readonly string[]) =>
  nodes.map((node) => ({ resource: 'shop-server', node, reason: 'HTTP 500', healthCheck: 'unhealthy' as const }));

test('a clone with its address is one service, a group is another, and a fence device is none', () => {
  expect(statusOf(shop).services).toMatchObject([
    {
      name: 'shop',
      state: 'healthy',
      addresses: [{ resource: 'shop-ip', ip: '10.0.0.100', node: 'n1' }],
      instances: ['n1', 'n2', 'n3'].map((node) => ({ node, state: 'healthy' })),
      failover: { recoveryClass: 'stateless' },
    },
    { name: 'wiki', state: 'healthy', instances: [{ node: 'n1' }], failover: { waitsFor: 'quorum and fencing' } },
  ]);
});

test('an instance that is stopped after a failure degrades its service, although it has no row', () => {
  const cib = after('resource ban shop n2');
  expect(serviceIn(cib, 'shop', { failures })?.instances[1]).toEqual({
    node: 'n2',
    state: 'failed',
    detail: 'start failed: port in use',
  });
  expect(renderStatus(statusOf(cib, { failures }), { hasColours: false, now: present.now })).toContain(
    [
      'Services: 1 of 2 healthy, 1 degraded',
      '  shop  degraded  runs on n1, n3; 10.0.0.100 on n1; failed on n2',
      '  wiki  healthy   runs on n1\n',
    ].join('\n'),
  );
});

test.for([
  ['has recovered from a failure', 'healthy', shop, { failures }],
  ['has failed on a node that is now in standby', 'healthy', after('node standby n2'), { failures }],
  ['fails its check on one node', 'degraded', shop, { degraded: failingOn('n2') }],
  ['fails its check on all nodes', 'down', shop, { degraded: failingOn('n1', 'n2', 'n3') }],
  ['has lost a standby', 'degraded', withLost('n3'), {}],
  ['has lost the node with its address', 'unknown', withLost('n1'), {}],
  ['is banned from a node', 'healthy', after('resource ban shop n2'), {}],
  ['has a disabled address', 'degraded', after('resource stop shop-ip'), {}],
  ['is disabled', 'stopped', after('resource stop shop'), { failures }],
] as const)('a stateless service that %s is %s', ([, state, cib, more]) => {
  expect(serviceIn(cib, 'shop', more)?.state).toBe(state);
});

test('a hot standby that cannot start an instance without a needed service is degraded', () => {
  const lines = [
    'configure order needs Mandatory: wiki shop symmetrical=false',
    'resource stop wiki',
    'resource clear shop',
  ];
  const status = statusOf(settled(edited(after('resource ban shop n2'), lines), present));
  expect(status.services?.[0]).toMatchObject({ state: 'degraded', reason: 'not running on n2' });
  expect(collectFindings(status, present.now)).toContainEqual(
    expect.objectContaining({ code: 'standby.blocked', cause: 'it cannot start while wiki is down' }),
  );
});

test('a clone that has all the instances it wants is healthy, wherever it has failed before', () => {
  const cib = after('resource ban shop n2', 'configure clone shop shop-server meta clone-max=2');
  expect(serviceIn(cib, 'shop', { failures })?.state).toBe('healthy');
});

test('a service that is stopped is down, but only unknown to a node without quorum', () => {
  const cib = after(...['n1', 'n2', 'n3'].map((node) => `resource ban wiki ${node}`));
  expect(serviceIn(cib, 'wiki')).toMatchObject({ state: 'down', reason: 'disk is not running', instances: [] });
  expect(serviceIn(cib, 'wiki', { quorate: false })?.state).toBe('unknown');
});

test('a broken replica degrades its service', () => {
  expect(serviceIn(replicated({ n2: 'in-sync', n3: 'broken' }), 'dbs')).toMatchObject({
    state: 'degraded',
    instances: [
      { role: 'primary', state: 'healthy' },
      { role: 'replica', state: 'healthy', detail: 'in sync' },
      { role: 'replica', state: 'degraded', detail: 'replication broken' },
    ],
  });
});

test('a database whose primary runs alone is degraded', () => {
  const pair = (...more: readonly string[]): Cib => {
    let cib = cluster([
      fence,
      'primitive db ocf:systole:redis',
      'clone dbs db meta promotable=true clone-max=2',
      ...more,
    ]);
    for (const node of ['n1', 'n2', 'n3']) cib = withAttributeUpdate(cib, { node, values: { 'master-db': '10' } });
    return settled(cib, present);
  };
  expect(serviceIn(pair(), 'dbs')).toMatchObject({ state: 'healthy' });
  expect(serviceIn(pair('location alone dbs rule -inf: #uname ne n1'), 'dbs')).toMatchObject({
    state: 'degraded',
    reason: 'no redundancy (no replica is running)',
  });
});

test('a service that runs on a node whose update has failed is degraded', () => {
  const unfit = (node: string) => ({
    versions: [{ service: 'wiki', kind: 'release', node, state: 'failed', version: 'a', current: 'b' } as const],
  });
  expect(serviceIn(shop, 'wiki', unfit('n2'))).toMatchObject({ state: 'healthy' });
  expect(serviceIn(shop, 'wiki', unfit('n1'))).toMatchObject({
    state: 'degraded',
    reason: 'running on n1 without the current release',
  });
});

test('an address that has left a dead node is on its new node only, even before fencing', () => {
  const started = inject(withLost('n1'), { results: ['shop-ip_start_0@n2=0'] }, present.now);
  if (!started.ok) throw new Error(started.error.join());
  const status = statusOf(started.value);
  expect(status.services?.[0]).toMatchObject({ state: 'degraded', addresses: [{ node: 'n2' }] });
  expect(collectFindings(status, present.now).map(({ code }) => code)).not.toContain('resource.several');
});

test('a bundle is degraded while a replica is stopped, or its primitive is unhealthy', () => {
  const cib = cluster([
    fence,
    'primitive www ocf:heartbeat:Dummy op monitor interval=10s',
    'bundle web podman image=web replicas=2 network ip-range-start=10.0.0.100 primitive www',
  ]);
  expect(serviceIn(cib, 'web')).toMatchObject({ state: 'healthy' });
  const crowded = settled(edited(cib, ['node standby n2', 'node standby n3']), present);
  expect(serviceIn(crowded, 'web')).toMatchObject({
    state: 'degraded',
    reason: expect.stringMatching(/web-\d is not running/) as string,
  });

  const monitor = {
    id: 'www_monitor_10000',
    operation: 'monitor',
    intervalMs: 10_000,
    callId: 9,
    exitCode: 190,
    status: 0,
  };
  const history = [{ id: 'www', agent: {}, operations: [{ ...monitor, other: { 'systole-health': 'unhealthy' } }] }];
  const nodes = cib.status.nodes.map((one) => (one.name === 'web-0' ? { ...one, history } : one));
  const degraded = degradedResources(
    { ...cib, status: { ...cib.status, nodes } },
    statusOf(cib).resources,
    present.now,
  );
  expect(serviceIn(cib, 'web', { degraded })).toMatchObject({ state: 'degraded', reason: 'unhealthy on n2' });
  expect(collectFindings(statusOf(cib, { degraded }), present.now)).toMatchObject([
    { code: 'resource.unhealthy', about: { resource: 'www', node: 'n2' } },
  ]);
});

test('a service that the rollback of a change has stopped is not reported as stopped on request', () => {
  const stopped = settled(edited(shop, ['resource stop wiki']), present);
  const claim = { kind: 'service-set', node: 'n1', command: 'apply', input: {} };
  const begun = newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, present.now);
  const during = (progress: object): ServiceRow | undefined =>
    serviceIn(stopped, 'wiki', {
      procedure: { ...begun, data: { service: 'wiki', progress: JSON.stringify(progress) } },
    });
  expect(during({})?.state).toBe('stopped');
  expect(during({ rollback: {} })).toMatchObject({ state: 'changing', reason: 'a change is being rolled back' });
  expect(during({ rollback: {}, hasEnded: true })?.state).toBe('stopped');
});

test('the address of a service that may still be running is not said to be on no node', () => {
  const addresses = [{ resource: 'shop-ip', ip: '10.0.0.100' }];
  expect(describeAddresses({ state: 'unknown', addresses })).toBe('10.0.0.100 on an unknown node');
  expect(describeAddresses({ state: 'down', addresses })).toBe('10.0.0.100 on no node');
});
