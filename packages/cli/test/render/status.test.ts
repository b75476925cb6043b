import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { renderStatus } from '../../src/render/status.ts';
import { collectFindings } from '@systole/diagnostics/findings/findings';
import { node, report, resource } from '../../../diagnostics/test/status-report.ts';

const now = Date.parse('2026-06-01T12:00:00Z');
const view = { hasColours: false, now };

describe('the status', () => {
  test('reports a healthy cluster in one line', () => {
    expect(renderStatus(report(), view)).toContain('Cluster is healthy.');
    expect(simpleStatus(report(), now)).toMatch(/^OK: 2 of 2 nodes online/);
  });

  const busy = { state: 'busy', controller: 'dc.transitioning' } as const;
  const doing = (...operations: string[]) => ({ ...busy, running: operations.map((operation) => ({ operation })) });
  test.for([
    ['OK', 'is about to start for the first time', 'down', busy],
    ['OK', 'is starting for the first time', 'changing', doing('monitor', 'start')],
    ['WARNING', 'is being probed', 'down', doing('monitor')],
    ['WARNING', 'waits for other nodes', 'down', { ...busy, waitsFor: { reason: 'dc-deadtime', until: now + 1 } }],
    ['WARNING', 'may be running', 'unknown', doing('reboot')],
    ['WARNING', 'is down in an idle cluster', 'down', report().transition],
  ] as const)('is %s without a finding while a service %s', ([word, , state, transition]) => {
    const services = [{ name: 'shop', state, isCloned: false, resources: ['web'], addresses: [], instances: [] }];
    expect(simpleStatus(report({ services, transition }), now)).toMatch(
      new RegExp(`^${word}: waiting for shop \\(.*0 of 1 services healthy`),
    );
    expect(renderStatus(report({ services, transition }), view)).not.toContain('Cluster is healthy');
  });

  const shop = { name: 'shop', isCloned: false, resources: ['web'], addresses: [], instances: [] };

  test.for(['changing', 'down'] as const)(
    'is a warning without a finding while a service that had clients is %s',
    (state) => {
      const services = [{ ...shop, state, isInterrupted: true as const }];
      expect(simpleStatus(report({ services, transition: doing('stop') }), now)).toMatch(/^WARNING: waiting for shop/);
    },
  );

  test.for([
    [{ state: 'degraded' }, 'Degraded: shop.', /^WARNING: shop is degraded/],
    [
      { state: 'healthy', clients: { state: 'unverified', reason: 'denied' } },
      'Denying requests: shop.',
      /^OK: 2 of 2/,
    ],
    [{ state: 'unknown', isUnmonitored: true }, 'Not monitored: shop.', /^WARNING: shop is not monitored/],
  ] as const)('is not healthy beside a service that has no finding: %j', ([state, verdict, line]) => {
    const status = report({ services: [{ ...shop, ...state }] });
    expect(renderStatus(status, view)).toContain(verdict);
    expect(simpleStatus(status, now)).toMatch(line);
  });

  test.for(['Stopped', 'Starting'])('is not healthy while the replica of a returning node is %s', (role) => {
    const resources = [resource('db', { role: 'Promoted' }), resource('db', { role, nodes: [] })];
    const text = renderStatus(report({ resources, transition: { ...report().transition, state: 'busy' } }), view);
    expect(text).toContain('a replica of db is not running');
    expect(text).not.toContain('Cluster is healthy');
    expect(renderStatus(report({ resources }), view)).not.toContain('a replica of db');
  });

  test('explains that a fence device on two nodes is not a fault', () => {
    const status = (agent: string): string =>
      renderStatus(report({ resources: [resource('power', { agent, role: 'Starting', nodes: ['n1', 'n2'] })] }), view);
    expect(status('stonith:fence_ipmilan')).toMatch(/power +Starting +n1, n2 +a fence device may be on several nodes/);
    expect(status('lsb:nginx')).not.toContain('fence device');
  });

  test('lists findings first, errors before warnings, each with a remedy', () => {
    const found = collectFindings(
      report({
        quorate: false,
        quorum: { state: 'lost', reason: '1 of 3 votes' },
        nodes: [node('n1'), node('n2', { state: 'offline' }), node('n3', { state: 'offline', unclean: true })],
        resources: [resource('web', { failed: true, flags: ['failed'] })],
      }),
      now,
    );
    expect(found.map(({ level }) => level)).toEqual(['error', 'error', 'error', 'warning']);
    expect(found[0]).toMatchObject({ text: 'no quorum: 1 of 3 votes' });
    expect(found[2]?.cures).toMatchObject([{ command: 'systole resource cleanup web n1' }]);
  });

  test('reports a resource that is active twice, but not anonymous clone instances or fence devices', () => {
    const twice = { nodes: ['n1', 'n2'] };
    expect(collectFindings(report({ resources: [resource('web', twice)] }), now)[0]?.text).toBe(
      'web is active on multiple nodes: n1, n2',
    );
    expect(collectFindings(report({ resources: [resource('dlm', { ...twice, within: 'cl-dlm' })] }), now)).toEqual([]);
    expect(
      collectFindings(report({ resources: [resource('power', { ...twice, agent: 'stonith:fence_ipmilan' })] }), now),
    ).toEqual([]);
  });

  test('reports a resource that ran twice until it is acknowledged', () => {
    const [found] = collectFindings(report({ ranTwice: [{ resource: 'web', nodes: ['n1', 'n2'], at: 0 }] }), now);
    expect(found).toMatchObject({
      level: 'error',
      text: expect.stringMatching(/^web ran on n1 and n2 at the same time/),
    });
    expect(found?.advice).toContain('systole resource cleanup web');
  });

  test('reports why a node was fenced until it is acknowledged', () => {
    const row = { id: 'f', target: 'n2', action: 'reboot', state: 'ok', devices: ['power'], originator: 'n1' };
    const cause = 'the stop of db failed: timed out';
    const recorded = report({ fencing: [{ ...row, client: 'te', startedAt: now, reason: 'ok', cause }] });
    expect(collectFindings(recorded, now)).toMatchObject([{ code: 'fencing.done', level: 'note', cause }]);
    expect(collectFindings(recorded, now + 25 * 3_600_000)).toEqual([]);
  });

  test('reports full disks, and whether they block all changes', () => {
    const nodes = [node('n1'), node('n2', { diskProblem: 'full' })];
    expect(collectFindings(report({ nodes }), now).map(({ level }) => level)).toEqual(['warning']);
    const [found, ...others] = collectFindings(report({ nodes, changesRefused: 'too few disks: n2: full' }), now);
    expect(found).toMatchObject({ level: 'error', text: expect.stringContaining('n2: full') });
    expect(others).toEqual([]);
  });

  test('describes standby accurately', () => {
    const nodes = [node('n1', { standby: true }), node('n2')];
    expect(collectFindings(report({ nodes }), now)[0]).toMatchObject({
      level: 'warning',
      text: 'node n1 is in standby, but web is still running there',
    });
    const busy = { state: 'busy', controller: 'dc.executing' } as const;
    expect(collectFindings(report({ nodes, transition: busy }), now)[0]?.text).toBe(
      'node n1 is in standby: moving web away',
    );
  });

  test('reports a failure of an anonymous clone once, not per instance', () => {
    const instance = (name: string): StatusReport['resources'][number] =>
      resource('db', { nodes: [name], within: 'dbs' });
    const failure = { resource: 'db', node: 'n2', operation: 'monitor', intervalMs: 0, count: 1, last: 0 };
    const found = collectFindings(report({ resources: [instance('n1'), instance('n2')], failures: [failure] }), now);
    expect(found.map(({ text }) => text)).toEqual(['monitor of db failed on n2 once']);
  });

  test('counts deliberately stopped resources, and lists them only on request', () => {
    const stopped = report({ resources: [resource('web', { role: 'Stopped', nodes: [], flags: ['disabled'] })] });
    expect(renderStatus(stopped, view)).toContain('1 disabled');
    expect(renderStatus(stopped, { ...view, showsInactive: true })).toContain('web  Stopped');
  });
});

describe('a cluster of services', () => {
  const nodes = ['n1', 'n2', 'n3'];
  const names = Array.from({ length: 50 }, (_, index) => `customer-${index}`);
  const services = names.map((name, index) => {
    const at = nodes[index % 3] ?? '';
    const addresses = [{ resource: `${name}-ip`, ip: `10.0.0.${100 + index}`, node: at }];
    const instances = [{ node: at, state: 'healthy' } as const];
    return { name, state: 'healthy', isCloned: false, resources: [name], addresses, instances } as const;
  });
  const resources = [
    ...names.map((name) => resource(`${name}-server`, { within: name, partOf: { service: name, kind: 'program' } })),
    resource('power', { agent: 'stonith:fence_ipmilan' }),
  ];
  const healthy = report({ nodes: nodes.map((name) => node(name)), resources, services });

  test('fits on one screen, and names each of 50 healthy services', () => {
    const text = renderStatus(healthy, view);
    const lines = text.trimEnd().split('\n');
    expect(lines.length).toBeLessThanOrEqual(23);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    expect(text.split(/\s+/)).toEqual(expect.arrayContaining(names));
    expect(text).not.toMatch(/-server|Resources/);
  });

  test('gives a service that is not healthy its own line, before the others', () => {
    const changed = services.map((one) => (one.name === 'customer-7' ? { ...one, state: 'degraded' as const } : one));
    expect(renderStatus({ ...healthy, services: changed }, view)).toMatch(/^ {2}customer-7 +degraded .*\n {2}on n1: /m);
  });

  test('lists hand-written resources, and the others on request', () => {
    const mixed = { ...healthy, resources: [...resources, resource('legacy')] };
    expect(renderStatus(mixed, view)).toMatch(/Resources\n {2}legacy +Started +n1\n$/);
    expect(renderStatus(mixed, { ...view, showsResources: true })).toMatch(/customer-7-server[^]*power/);
  });
});

describe('a deliberate state', () => {
  test('is reported without raising an alarm', () => {
    const standby = report({ nodes: [node('n1'), node('n2', { standby: true })] });
    expect(collectFindings(standby, now)).toMatchObject([
      {
        level: 'note',
        text: 'node n2 is in standby: it runs no resources',
        cures: [{ label: 'Take n2 out of standby', command: 'systole node online n2' }],
      },
    ]);
    expect(simpleStatus(standby, now)).toMatch(/^OK/);
  });

  test('raises an alarm if it disables recovery for the whole cluster', () => {
    const maintained = report({ modes: ['maintenance'], resources: [resource('web', { flags: ['maintenance'] })] });
    expect(collectFindings(maintained, now).map(({ level }) => level)).toEqual(['warning']);
    expect(simpleStatus(maintained, now)).toMatch(/^WARNING: the cluster is in maintenance/);
  });

  test('does not include a resource that cannot run anywhere, unless it is disabled', () => {
    const stopped = { role: 'Stopped', nodes: [] };
    expect(collectFindings(report({ resources: [resource('web', stopped)] }), now)[0]?.text).toBe('web is not running');
    expect(collectFindings(report({ resources: [resource('web', { ...stopped, flags: ['disabled'] })] }), now)).toEqual(
      [],
    );
  });
});

test.for([
  ['no-port', true],
  ['never-reached', true],
  ['denied', false],
] as const)('beside the note for %s, the cluster is called healthy: %s', ([reason, isHealthy]) => {
  const row = { service: 'web', node: 'n1', hasAddress: true, state: 'unverified', reason, callId: 1 } as const;
  const web = { name: 'web', isCloned: false, resources: ['web'], addresses: [], instances: [] };
  const services = [{ ...web, state: 'healthy', clients: { state: 'unverified', reason } } as const];
  const text = renderStatus(report({ reachability: [row], services }), view);
  expect(text).toContain('client access to web is not verified');
  expect(text.includes('Cluster is healthy.')).toBe(isHealthy);
});
