import type { FailureRow, FencingRow, StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { type FindingFacts, noFacts } from '../../src/findings/facts.ts';
import { collectFindings } from '../../src/findings/findings.ts';
import { firstCause } from '../../src/incidents/first-cause.ts';
import { incidentsOf } from '../../src/incidents/incidents.ts';
import { fencingRow, node, report, resource } from '../status-report.ts';

const now = 1_000_000;

function incidents(more: Partial<StatusReport>, extra: Partial<FindingFacts> = {}) {
  const facts = { ...noFacts, ...extra };
  const found = collectFindings(report(more), now, facts);
  const result = incidentsOf(report({ ...more, troubles: found }), now, facts);
  // No finding may get lost, except the note that nodes are in standby.
  const codes = new Set([...result.flatMap((one) => one.codes), 'node.standby', 'resource.nowhere']);
  expect(found.filter(({ code }) => !codes.has(code))).toEqual([]);
  return result;
}

const error = (exitReason: string) => ({
  reason: `error (${exitReason})`,
  result: { exitCode: 1, status: 0, exitReason },
});
const timeout = {
  reason: 'timed out',
  result: { exitCode: 1, status: 2, exitReason: 'start did not finish within 20000 ms' },
};
const failure = (name: string, on: string, more: Partial<FailureRow> = {}): FailureRow => ({
  resource: name,
  node: on,
  operation: 'start',
  intervalMs: 0,
  count: 1_000_000,
  last: 990,
  ...error('port 80 is in use'),
  ...more,
});
const stopped = (id: string, more = {}) => resource(id, { role: 'Stopped', nodes: [], ...more });

describe('a failing health check', () => {
  const reason = 'health check failed: http://localhost/: no answer in 5000 ms (health-check-timeout)';
  const reasonCode = 'check-timed-out';
  const failures = ['n1', 'n2'].map((on) =>
    failure('www', on, { ...error(reason), result: { ...error(reason).result, reasonCode }, isSelfHealing: true }),
  );

  describe('that is being tolerated', () => {
    const failing = (ms: number) => [
      { resource: 'www', node: 'n1', reason, healthCheck: 'failing' as const, since: now - ms },
    ];
    const on = (...nodes: string[]) => nodes.map((name) => resource('www', { nodes: [name], within: 'web' }));

    test('becomes an outage after 30 s', () => {
      expect(incidents({ resources: on('n1'), degraded: failing(29_000) })).toMatchObject([{ level: 'warning' }]);
      expect(incidents({ resources: on('n1'), degraded: failing(31_000) })).toMatchObject([
        { level: 'down', title: 'www is unavailable', reason: 'a health check keeps failing' },
      ]);
      expect(incidents({ resources: on('n1'), degraded: failing(31_000) })[0]?.next).not.toContain('working on it');
    });

    test('remains a warning while another instance passes', () => {
      expect(incidents({ resources: on('n1', 'n2'), degraded: failing(31_000) })).toMatchObject([{ level: 'warning' }]);
    });
  });

  test('is blamed on a needed database while its primary refuses requests, or is missing', () => {
    const check = {
      resource: 'www',
      node: 'n2',
      reason,
      reasonCode,
      healthCheck: 'failing',
      since: now - 31_000,
    } as const;
    const facts = { needs: (name: string) => (name === 'www' ? ['db'] : []) };
    const blame = (role: string, fullOn: string) =>
      incidents(
        {
          resources: [resource('www', { nodes: ['n2'] }), resource('db', { role, nodes: ['n1'] })],
          degraded: [check, { resource: 'db', node: fullOn, reason: 'unavailable: the disk is full' }],
        },
        facts,
      ).filter(({ resources }) => resources.includes('www'));
    const blamed = [
      { level: 'down', reason: 'it needs db, which is unavailable', next: expect.stringMatching(/^Fix db first/u) },
    ];
    expect(blame('Promoted', 'n1')).toMatchObject(blamed);
    expect(blame('Unpromoted', 'n3')).toMatchObject(blamed);
    expect(blame('Promoted', 'n3')).toMatchObject([{ reason: 'a health check keeps failing' }]);
  });

  test('of a service that is left running is one error, which names the likely causes', () => {
    const degraded = [{ resource: 'www', node: 'n2', reason, reasonCode, healthCheck: 'unhealthy' } as const];
    const found = incidents({ resources: [resource('www', { nodes: ['n2'] })], failures, degraded });
    expect(found).toMatchObject([{ level: 'error', title: 'www is running on n2, but is unhealthy' }]);
    expect(found[0]?.details.join(' ')).toMatch(/dependency.*set health-check-timeout 30s/u);
  });

  test('that delays a start is named, with the way to end the wait', () => {
    const resources = [resource('www', { role: 'Starting', nodes: ['n2'] })];
    const [incident] = incidents({ resources, failures: failures.slice(1) });
    expect(incident?.next).toContain('until its health check passes. To move it now');
  });

  test('on every node is no reason to move the service', () => {
    const [incident] = incidents({ resources: [resource('www', { role: 'Starting', nodes: ['n2'] })], failures });
    expect(incident?.next).toContain('a move would not help');
  });
});

describe('failed resources', () => {
  test('equal failures on all nodes are one outage with one command', () => {
    expect(
      incidents({ resources: [stopped('www')], failures: [failure('www', 'n2'), failure('www', 'n1')] }),
    ).toMatchObject([
      {
        level: 'down',
        title: 'www is not running',
        reason: 'it failed to start on n1 and n2',
        details: ['port 80 is in use'],
        next: 'Fix this on the nodes, then run: systole resource cleanup www',
      },
    ]);
  });

  describe('during a slow start', () => {
    const remaining = [{ operation: 'start', resource: 'www', node: 'n2' }];
    const starting = {
      resources: [resource('www', { role: 'Starting', nodes: ['n2'] })],
      transition: { state: 'busy', controller: 'following', remaining },
    } as const;

    test('no cleanup is offered while the cluster is recovering the service', () => {
      expect(incidents({ ...starting, failures: [failure('www', 'n1')] })).toMatchObject([
        { next: 'The cluster is recovering it.', remedies: [] },
      ]);
    });

    test('the service is still listed after a cleanup', () => {
      expect(incidents(starting)).toMatchObject([{ title: 'still starting: www on n2' }]);
    });

    const since = (ms: number) => ({ interruptions: new Map([['www', now - ms]]) });

    test('a move becomes an outage after 30 s', () => {
      expect(incidents(starting, since(29_000))).toMatchObject([{ level: 'note' }]);
      expect(incidents(starting, since(31_000))).toMatchObject([
        { level: 'down', title: 'www is unavailable', since: now - 31_000, details: ['still starting: www on n2'] },
      ]);
    });

    test('an outage has no length if this node was down when it began', () => {
      const [outage] = incidents(starting, { ...since(600_000), waits: since(5000).interruptions });
      expect(outage).toMatchObject({ level: 'down', title: 'www is unavailable' });
      expect(outage).not.toHaveProperty('since');
    });

    test('the cluster is said to be working on it only while it has an action', () => {
      const nextOf = (status: Partial<StatusReport>) => incidents(status, since(31_000))[0]?.next;
      expect(nextOf(starting)).toMatch(/^The cluster is still working on it/u);
      const planning = { state: 'busy', controller: 'dc.scheduling' } as const;
      expect(nextOf({ ...starting, transition: planning })).toMatch(/^No action is in progress/u);
    });

    test('the start of a service that was not running before is no warning, even after 30 s', () => {
      const waiting = (ms: number) => ({ waits: since(ms).interruptions });
      expect(incidents(starting, waiting(29_000))).toMatchObject([{ level: 'note' }]);
      expect(incidents(starting, waiting(31_000))[0]).toMatchObject({
        level: 'note',
        title: 'www has not started within 30 s',
      });
      expect(incidents(starting, { ...waiting(31_000), ...since(31_000) })).toMatchObject([{ level: 'down' }]);
    });

    test('a service that has come back is no outage, even if the record lags behind', () => {
      expect(incidents({ ...starting, resources: [resource('www')] }, since(31_000))).toMatchObject([
        { level: 'note' },
      ]);
    });

    test('a long recovery from a failure is one incident', () => {
      const facts = { ...noFacts, ...since(31_000) };
      const status = report({ ...starting, failures: [failure('www', 'n1')] });
      expect(incidentsOf({ ...status, troubles: collectFindings(status, now, facts) }, now, facts)).toMatchObject([
        { level: 'down', title: 'www is starting on n2' },
      ]);
    });
  });

  test.each([
    [985_000, ['health check failed', expect.stringContaining('the disk of n1 did not respond for 25s')]],
    [900_000, ['health check failed']],
  ])('a disk that stalled at %i is named only if the failure happened then', (from, details) => {
    const nodes = [node('n1', { diskStall: { from, to: from + 25_000 } }), node('n2')];
    const failures = ['n1', 'n2'].map((on) => failure('www', on, error('health check failed')));
    expect(incidents({ nodes, resources: [stopped('www')], failures })[0]?.details).toEqual(details);
  });

  test('different causes name their nodes', () => {
    const failures = [failure('www', 'n1'), failure('www', 'n2', error('disk is full'))];
    expect(incidents({ resources: [stopped('www')], failures })[0]?.details).toEqual([
      'n1: port 80 is in use',
      'n2: disk is full',
    ]);
  });

  test('a failed probe, which has no fail count, names its node', () => {
    const resources = [
      resource('db', { within: 'database', nodes: ['n2'] }),
      resource('db', { within: 'database', nodes: ['n1'], failed: true, flags: ['failed'] }),
    ];
    expect(incidents({ resources })).toMatchObject([{ reason: 'it failed on n1' }]);
  });

  test('a failed stop does not hide why the start failed', () => {
    const failures = [failure('db', 'n1', { operation: 'stop', ...timeout, last: 995 }), failure('db', 'n1')];
    const resources = [resource('db', { failed: true, flags: ['failed', 'blocked'] })];
    expect(incidents({ resources, failures })).toMatchObject([
      {
        title: 'db is blocked on n1',
        details: ['port 80 is in use', 'Its stop failed too, so it may still be running on n1.'],
      },
    ]);
  });

  test('a server that refuses to stop because of unsaved data is not to be stopped manually', () => {
    const resources = [resource('db', { failed: true, flags: ['failed', 'blocked'] })];
    const advice = (reason: string) =>
      incidents({ resources, failures: [failure('db', 'n1', { operation: 'stop', ...error(reason) })] })[0]?.next;
    expect(advice('the disk is full')).toContain('stop it manually');
    expect(advice('refused to stop: the disk is full')).toMatch(/^Fix this on n1, then run: systole resource cleanup/u);
  });

  test('a server that serves again after its refusal is stopped by a cleanup', () => {
    const failures = [failure('db', 'n1', { operation: 'stop', ...error('refused to stop: the disk is full') })];
    expect(incidents({ resources: [resource('db')], failures })[0]?.next).toMatch(
      /^Fix this on n1. To repeat the stop/u,
    );
  });

  test('services that depend on a failed one belong to its incident, and unrelated ones do not', () => {
    const found = incidents(
      { resources: [stopped('db'), stopped('app'), stopped('mail')], failures: [failure('db', 'n1')] },
      { needs: (name) => (name === 'app' ? ['db'] : []) },
    );
    expect(found.map(({ resources }) => resources)).toEqual([['db', 'app'], ['mail']]);
  });

  test('an outage comes before a failure from which a service has recovered', () => {
    const found = incidents({
      resources: [resource('www', { nodes: ['n2'] }), stopped('db')],
      failures: [failure('www', 'n1')],
    });
    expect(found.map(({ level, title }) => `${level}: ${title}`)).toEqual([
      'down: db is not running',
      'warning: www is running on n2 after a failure',
    ]);
  });

  test('a fence device that fails is no outage', () => {
    const resources = [stopped('power', { agent: 'stonith:fence_ipmilan' })];
    expect(incidents({ resources, failures: [failure('power', 'n1')] })).toMatchObject([{ level: 'error' }]);
  });
});

describe('a lost node', () => {
  const lost = {
    nodes: [node('n1'), node('n2', { state: 'offline', unclean: true })],
    resources: [resource('www', { nodes: ['n2'], flags: ['unclean'] })],
  };
  const fencing = (more: Partial<FencingRow>): FencingRow =>
    fencingRow({ state: 'pending', startedAt: now - 5000, ...more });

  test('comes before the failures from which its service had recovered', () => {
    const found = incidents({ ...lost, failures: [failure('www', 'n1')] }, { restarted: new Set(['www']) });
    expect(found.filter(({ level }) => level === 'down')).toMatchObject([
      { key: 'node n2', title: 'www is probably down' },
    ]);
  });

  test('needs no action while it is being fenced, but offers one', () => {
    const remaining = [{ operation: 'start', resource: 'www', node: 'n1' }];
    const transition = { state: 'busy', controller: 'dc.executing', remaining } as const;
    const [incident] = incidents({ ...lost, transition, fencing: [fencing({ actsFrom: now - 1 })] });
    expect(incident).toMatchObject({
      level: 'down',
      title: 'www is probably down',
      details: ['n2 is being fenced by the device power.'],
    });
    expect(incident?.next).toMatch(/^No action is needed/u);
    expect(incident?.remedies).not.toEqual([]);
  });

  test('is needed back if the plan only starts the standbys of a database', () => {
    const remaining = [{ operation: 'start', resource: 'db', node: 'n1' }];
    const [incident] = incidents({
      nodes: lost.nodes,
      resources: [stopped('db', { agent: 'ocf:systole:mariadb' })],
      transition: { state: 'busy', controller: 'dc.executing', remaining },
      fencing: [fencing({})],
    });
    expect(incident?.next).toMatch(/^Bring n2 back .* no plan yet to recover db/u);
  });

  test('is the one incident of all databases that wait for it, and no way to lose data is offered', () => {
    const cause = 'n3 may have newer data; if the newer data is permanently lost, run: systole service promote db n1';
    const resources = ['db', 'cache'].flatMap((name) =>
      ['n1', 'n2'].map((on, index) =>
        resource(`${name}-server:${index}`, {
          within: name,
          role: 'Unpromoted',
          nodes: [on],
          replication: { state: 'broken', cause },
        }),
      ),
    );
    const nodes = [node('n1'), node('n2'), node('n3', { state: 'offline' })];
    const found = incidents({ nodes, resources }, { devicesFor: () => ['power'] });
    expect(found).toMatchObject([
      { title: 'db and cache are down', next: expect.stringMatching(/^Bring back n3: power it on/u) as string },
    ]);
    expect(found[0]?.remedies.map(({ label }) => label)).toEqual(['Power on']);
    expect(JSON.stringify(found)).not.toContain('service promote');
  });

  test.for([{ standby: true }, { state: 'offline' }] as const)('needs no step during its reboot: %j', (state) => {
    const run = { runId: 'a', kind: 'reboot', holder: 'n1', user: 'root', startedAt: 990 };
    const found = incidents(
      {
        nodes: [node('n1'), node('n2', state)],
        procedure: { ...run, node: 'n2', command: 'node reboot n2', step: 'rebooting' },
      },
      { departures: new Map([['n2', { at: now, text: 'it shut down gracefully', isGraceful: true }]]) },
    );
    expect(found).toMatchObject([{ next: expect.stringMatching(/^Wait until/u) as string, remedies: [] }]);
  });

  test('is confirmed manually only on the condition that it is off', () => {
    expect(incidents({ ...lost, fencing: [fencing({ state: 'failed', reason: 'timed out' })] })).toMatchObject([
      { next: 'If you are certain that n2 is powered off, run: systole node clearstate n2' },
    ]);
  });

  test('is never offered for confirmation by a node without quorum', () => {
    const found = incidents({ ...lost, quorate: false, quorum: { state: 'lost', reason: '1 of 2 votes' } });
    expect(found).toMatchObject([{ title: 'n1 has no quorum', remedies: [] }]);
    expect(JSON.stringify(found)).not.toContain('clearstate');
  });
});

test('a finding that several nodes share is shown once', () => {
  const nodes = ['n1', 'n2'].map((name) => node(name, { dnsProblem: 'bmc (timeout)' }));
  expect(incidents({ nodes })).toMatchObject([{ nodes: ['n1', 'n2'], details: ['Affected nodes: n1 and n2.'] }]);
});

test.for([
  [
    '',
    ['ERROR: Ipmitool not found or not accessible', "ERROR: Please use '-h' for usage"],
    'Ipmitool not found or not accessible',
  ],
  [
    '',
    ['Dec 01 15:07:20 systemd[1]: x.service: Failed with result', 'Dec 01 15:07:20 x[41]: cannot bind'],
    'cannot bind',
  ],
  ['', ['Traceback (most recent call last):', '  raise error', "KeyError: 'port'"], "KeyError: 'port'"],
  ['', ['INFO local.conf not found', 'FATAL: old schema', 'INFO exiting'], 'FATAL: old schema'],
  ['', ['cache not found', 'using defaults', 'cannot bind', 'startup failed'], 'cannot bind'],
  ['', ['WARNING: cannot read the cache'], undefined],
  ['no socket', ['connecting', 'FATAL: access denied'], 'no socket: FATAL: access denied'],
  ['', ['still waiting'], undefined],
  [
    '',
    [
      'loading zones',
      "named.conf:3: unknown option 'x'",
      'loading configuration: failure',
      'exiting (due to fatal error)',
    ],
    "named.conf:3: unknown option 'x'",
  ],
  ['', ['loading zones', 'exiting (due to fatal error)'], 'exiting (due to fatal error)'],
  [
    '',
    ['x[1]: old error', 'systemd[1]: Failed to start x.', 'x[2]: new error', 'systemd[1]: Failed to start x.'],
    'new error',
  ],
] as const)('the first cause of "%s" with the output %j', ([reason, output, expected]) =>
  expect(firstCause({ operation: 'start', ...error(reason) }, output)).toBe(expected),
);

describe('the cause', () => {
  const crash = failure('www', 'n1', { operation: 'monitor', count: 1, result: { exitCode: 7, status: 0 } });

  test('of a crash is neither an access log entry nor an error that the service survived', () => {
    const log = ['ValueError: bad request', '::1 - - [01/Dec/2026] code 404, message File not found'];
    expect(firstCause(crash, log)).toBeUndefined();
    expect(firstCause(crash, [...log, 'MemoryError'])).toBe('MemoryError');
  });

  test('is not taken from an earlier incident', () => {
    const failures = [failure('www', 'n2', { last: 10 }), crash];
    expect(incidents({ resources: [resource('www')], failures })).toMatchObject([
      { reason: 'it stopped unexpectedly on n1', details: [] },
    ]);
  });

  test('of a stop is not a crash from which the service had recovered', () => {
    const [outage] = incidents({ resources: [stopped('www')], failures: [crash] }, { restarted: new Set(['www']) });
    expect(outage).toMatchObject({ level: 'down', reason: 'no node is eligible to run it' });
  });

  test('may be an installation that is in progress', () => {
    const versions = [{ service: 'www', kind: 'release', node: 'n1', current: 'a', state: 'updating' }] as const;
    expect(incidents({ resources: [stopped('www')], versions })[0]?.reason).toBe(
      'n1 is still installing the release of www',
    );
  });

  test('may be a failed probe', () => {
    const failedProbes = ['n1', 'n2'].map((name) => ({ node: name, reason: 'not executable' }));
    expect(incidents({ resources: [stopped('www', { failedProbes })] })[0]?.details).toEqual([
      'The probe of www failed on n1 and n2: not executable',
    ]);
  });

  test('of a timeout names the limit and how to raise it', () => {
    const [outage] = incidents({ resources: [stopped('www')], failures: [failure('www', 'n1', timeout)] });
    expect(outage?.details[0]).toMatch(/20000 ms.*op start timeout.*configure edit www/u);
  });

  test('of a watchdog reset is the failed stop before it', () => {
    const departures = new Map([['n2', { at: now, text: '', failedStop: 'stop of www on n2 failed: error' }]]);
    const nodes = [node('n1'), node('n2', { state: 'offline', unclean: true })];
    expect(incidents({ nodes }, { departures })[0]?.details[0]).toContain('stop of www on n2 failed');
  });
});

test.for([
  [{ text: 'it was fenced by the device power' }, true],
  [{ text: 'it shut down gracefully', isGraceful: true }, false],
] as const)(
  'an earlier fencing explains an absence unless the node has shut down since: %j',
  ([departure, explains]) => {
    const [offline] = incidents(
      {
        nodes: [node('n1'), node('n2', { state: 'offline' })],
        fencing: [fencingRow({ startedAt: now - 5000, cause: 'it was lost' })],
      },
      { departures: new Map([['n2', { at: now, ...departure }]]) },
    );
    expect(offline).toMatchObject({ title: 'n2 is offline' });
    expect(offline?.details.includes('It was fenced because it was lost.')).toBe(explains);
  },
);

describe('without fencing', () => {
  const offline = { nodes: [node('n1'), node('n2', { state: 'offline' })], resources: [stopped('www')] };

  test('a postponed recovery is an outage with an end time', () => {
    const waitsFor = { reason: 'n2 may still be stopping www', until: now + 60_000 };
    const departures = new Map([['n2', { at: now, text: 'it was lost', isLost: true as const }]]);
    const transition = { state: 'busy', controller: 'following', waitsFor } as const;
    expect(incidents({ ...offline, transition }, { departures })).toMatchObject([
      {
        level: 'down',
        title: 'www is probably down',
        reason: expect.stringContaining('recovery waits until') as string,
      },
      { title: 'n2 is offline' },
    ]);
  });

  test('a service that a stopped daemon left running is not reported as down', () => {
    expect(incidents(offline, { leftRunning: new Map([['n2', ['www']]]) })).toMatchObject([
      { level: 'warning', title: 'www is not monitored', reason: 'the daemon on n2 was stopped' },
    ]);
  });
});

test('the remedy for a group that was stopped as a whole starts the group', () => {
  const remedyWith = (first: ReturnType<typeof resource>): string | undefined => {
    const resources = [first, stopped('nfs', { within: 'files', flags: ['disabled'] }), stopped('www')];
    const found = incidents({ resources }, { needs: (name) => (name === 'www' ? ['files'] : []) });
    return found.find(({ level }) => level === 'down')?.remedies[0]?.command;
  };
  expect(remedyWith(stopped('volume', { within: 'files', flags: ['disabled'] }))).toBe('systole resource start files');
  expect(remedyWith(resource('volume', { within: 'files' }))).toBe('systole resource start nfs');
});

test('a service that the rollback of a change has stopped is down, not stopped on request', () => {
  const failed = { resources: [stopped('www', { flags: ['disabled'] })], failures: [failure('www', 'n1')] };
  expect(incidents(failed)[0]).toMatchObject({ level: 'warning', title: 'www is stopped on request' });
  const procedure = {
    runId: 'a',
    kind: 'service-set',
    node: 'n1',
    holder: 'n1',
    user: 'root',
    command: 'apply',
    startedAt: 990,
    step: 'rolling back: stopping www',
    data: { service: 'www', progress: '{"rollback":{}}' },
  };
  expect(incidents({ ...failed, procedure })[0]).toMatchObject({ level: 'down', title: 'www is not running' });
});
