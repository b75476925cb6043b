/** Findings about quorum, nodes, resources and fencing. */
import type { FencingRow, StatusReport } from '@systole/api';
import type { RecoveryClass } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { type Departure, noFacts } from '../../src/findings/facts.ts';
import { collectFindings } from '../../src/findings/findings.ts';
import { formatStatusFinding } from '../../src/findings/format.ts';
import { incidentsOf } from '../../src/incidents/incidents.ts';
import { node, report } from '../status-report.ts';

const now = Date.parse('2026-06-01T12:00:00Z');
const fencing = (more: Partial<FencingRow> = {}): FencingRow => ({
  id: 'f1',
  target: 'n2',
  action: 'reboot',
  state: 'pending',
  devices: [],
  originator: 'n1',
  client: 'te',
  startedAt: now - 3000,
  reason: '',
  cause: 'the stop of db failed: timed out',
  ...more,
});
const output = (more: Partial<StatusReport>): string =>
  collectFindings(report(more), now)
    .map((each) => formatStatusFinding(each).replaceAll('\n ', ''))
    .join('\n');
const unclean = { nodes: [node('n1'), node('n2', { state: 'offline', unclean: true })] } as const;

describe('the status', () => {
  test('reports fencing only while it is in progress, with executor, reason and time', () => {
    expect(output({ ...unclean, fencing: [fencing({ actsFrom: now })] })).toMatch(
      /n2 is unclean.*fencing \(reboot\) is in progress, requested by the cluster on n1 at .*, because the stop of db failed: timed out; delayed until/,
    );
    expect(output({ ...unclean })).toMatch(/no fencing is in progress.*clearstate n2/);
    expect(output({ ...unclean, quorate: false })).toMatch(/it cannot be fenced without quorum/);
    expect(output({ ...unclean, modes: ['maintenance'] })).toMatch(
      /the cluster does not fence nodes in maintenance mode/,
    );
    // If all devices fail, fencing is retried until an operator intervenes.
    const again = [fencing(), fencing({ id: 'f0', state: 'failed', reason: 'no answer' })];
    expect(output({ ...unclean, fencing: again })).toMatch(/is in progress.*clearstate n2/);
    expect(output({ fencing: [fencing()] })).toMatch(/warning: node n2 is about to be fenced/);
  });

  test('warns that an unfenced lost node may still run services, until it is confirmed down', () => {
    const away = report({ nodes: [node('n1'), node('n2', { state: 'offline' })] });
    const told = (departure: Departure, isFencingEnabled = false): string =>
      collectFindings(away, now, { ...noFacts, isFencingEnabled, departures: new Map([['n2', departure]]) })
        .map(formatStatusFinding)
        .join('\n');
    expect(told({ at: now, text: 'it was lost', isLost: true })).toMatch(
      /fencing is disabled.*may be running both there and on other nodes/,
    );
    expect(told({ at: now, text: 'it was fenced' })).not.toMatch(/fencing is disabled/);
    expect(told({ at: now, text: 'it was lost', isLost: true }, true)).not.toMatch(/fencing is disabled/);
  });

  test('reports that Corosync is not running before reporting the consequences', () => {
    const [first, second] = collectFindings(report({ quorate: false }), now, { ...noFacts, isWithoutCorosync: true });
    expect(first).toMatchObject({
      code: 'corosync.stopped',
      advice: expect.stringContaining('systemctl start corosync'),
    });
    expect(second?.code).toBe('quorum.lost');
  });

  test('says first that stateless services are being served without quorum', () => {
    const row = { id: 'ip', rsc: 'ip', role: 'Started', nodes: ['n1'], managed: true, failed: false, flags: [] };
    const first = (recovery: RecoveryClass, more = {}): string | undefined =>
      collectFindings(report({ quorate: false, resources: [{ ...row, ...more }] }), now, {
        ...noFacts,
        recoveryClassOf: () => recovery,
      })[0]?.text;
    expect(first('stateless')).toMatch(/^no quorum: .*; stateless services are still being served$/);
    const alone = report({ quorate: false, resources: [row] });
    const [incident] = incidentsOf(alone, now, { ...noFacts, recoveryClassOf: () => 'stateless' });
    expect(incident?.details[0]).toBe('Stateless services are still being served.');
    for (const text of [
      first('exclusive'),
      first('stateless', { role: 'Stopped', nodes: [] }),
      first('stateless', { agent: 'ocf:systole:check' }),
    ])
      expect(text).toMatch(/^no quorum: (?!.*served)/);
  });

  test('reports an unreliable watchdog if nothing else can fence that node', () => {
    const slow = report({ nodes: [node('n1'), node('n2', { watchdogProblem: 'there is none' })] });
    const codes = (devices: readonly string[]): readonly string[] =>
      collectFindings(slow, now, { ...noFacts, devicesFor: () => devices }).map(({ code }) => code);
    expect([codes([]), codes(['power2'])]).toEqual([['node.watchdog'], []]);
  });

  test('reports the address of an unreachable guest node, with advice', () => {
    const failure = { resource: 'g1', operation: 'start', intervalMs: 0, count: 1_000_000, last: now / 1000 } as const;
    const failures = ['n1', 'n2'].map((name) => ({ ...failure, node: name, reason: 'timed out (connection refused)' }));
    const guest = node('g1', { kind: 'guest', machine: 'vm', state: 'offline' });
    expect(output({ nodes: [node('n1'), node('n2'), guest], failures })).toMatch(
      /error: the guest node g1 was unreachable on n1, n2, so its virtual machine vm was stopped there.*connection refused.*systole resource cleanup g1/,
    );
    expect(output({ nodes: [node('n1'), node('n2'), guest] })).toBe('');
  });

  test('reports which part of a replica failed, and that its container is idle', () => {
    const names = { id: 'web-0', rsc: 'web-0', within: 'web', parts: ['web-podman-0'], inside: 'www' };
    const resources = [{ ...names, role: 'Stopped', nodes: ['n1'], managed: true, failed: false, flags: [] }];
    const failure = { operation: 'start', intervalMs: 0, count: 1, last: 0 };
    const failures = [
      { ...failure, resource: 'web-podman-0', node: 'n2' },
      { ...failure, resource: 'www', node: 'web-0' },
    ];
    expect(output({ resources, failures }).split('\n')).toEqual([
      expect.stringMatching(/start of web-podman-0 failed on n2.*resource cleanup web-podman-0 n2/),
      expect.stringMatching(/start of www failed on web-0.*resource cleanup www web-0/),
      expect.stringMatching(/www is not running in web-0.*explain web$/),
    ]);
  });

  test('reports outdated DRBD replicas', () => {
    const outdatedCopies = [{ resource: 'copies', current: ['n1'], constraint: 'drbd-fence-by-handler-db-copies' }];
    expect(output({ outdatedCopies })).toMatch(
      /warning: DRBD allows copies to be promoted only on n1.*drbd-fence-by-handler-db/,
    );
  });

  test('reports which nodes shared locks are waiting for', () => {
    const waits = (what: 'proof' | 'quorum', ...nodes: readonly string[]): string =>
      output({ lockspaces: [{ name: 'fs1', members: ['n1', 'n2'], waitsFor: { what, nodes, forMs: 4000 } }] });
    expect(waits('proof', 'n2')).toMatch(
      /error: lockspace fs1 has been blocked for 4.0s: waiting until n2 is fenced or back online/,
    );
    expect(waits('quorum')).toMatch(/for quorum/);
  });

  test('reports failed fencing until the node returns, but not cancelled fencing', () => {
    const failed = fencing({ state: 'failed', reason: 'no answer' });
    const away = { nodes: [node('n1'), node('n2', { state: 'offline' })] };
    expect(output({ ...away, fencing: [failed] })).toMatch(/error: fencing of n2 failed .*no answer/);
    expect(output({ fencing: [failed] })).toBe('');
    expect(output({ ...away, fencing: [fencing({ state: 'failed', outcome: 'refused' })] })).not.toMatch(/failed/);
  });

  test('does not blame the loss of a node on a fencing that had failed before it', () => {
    const lost = report({
      ...unclean,
      fencing: [fencing(), fencing({ id: 'f0', state: 'failed', startedAt: now - 9000 })],
    });
    const codes = (at: number): readonly string[] =>
      collectFindings(lost, now, { ...noFacts, departures: new Map([['n2', { at, text: 'lost' }]]) }).map(
        ({ code }) => code,
      );
    expect(codes(now - 5000)).not.toContain('fencing.failed');
    expect(codes(now - 10_000)).toContain('fencing.failed');
  });

  test('reports why a node was fenced after the cluster has recovered', () => {
    expect(output({ fencing: [fencing({ state: 'ok', endedAt: now - 60_000 })] })).toMatch(
      /note: n2 was fenced .*: the stop of db failed: timed out/,
    );
  });

  test('claims no reboot after watchdog fencing', () => {
    const text = output({ fencing: [fencing({ state: 'ok', endedAt: now - 60_000, devices: ['watchdog'] })] });
    expect(text).toMatch(/note: n2 was declared down after the watchdog fencing timeout/);
    expect(text).not.toMatch(/reboot|was fenced/);
  });

  test('names the attempts that failed before a device fenced the node', () => {
    const done = fencing({ state: 'ok', endedAt: now - 60_000, devices: ['p2'], setbacks: ['p1: no answer'] });
    expect(output({ fencing: [done] })).toMatch(
      /warning: n2 was fenced by the device p2: the stop of db failed: timed out; after failed attempts: p1: no answer/,
    );
    const { cause: _cause, ...unexplained } = done;
    expect(output({ fencing: [unexplained] })).toMatch(/by the device p2: after failed attempts: p1/);
  });

  test('names unreachable alert recipients', () => {
    const failure = { alert: 'ops', recipient: 'anna', count: 4, at: now, problem: 'exit code 1' };
    expect(output({ alertFailures: [failure] })).toMatch(/warning: alert ops from n1 to anna failed 4 times in a row/);
  });

  test('names what each waiting action waits for', () => {
    const waitsFor = { operation: 'promote', resource: 'db', node: 'n1' };
    const waiting = [
      { operation: 'start', resource: 'vip', node: 'n1', waitsFor },
      { operation: 'shutdown', node: 'n1', waitsFor },
      { operation: 'start', resource: 'web', node: 'n2', waitsFor: { operation: 'reboot', node: 'n3' } },
      { operation: 'migrate_to', resource: 'vm', node: 'n2', cause: 'limit' },
    ] as const;
    const text = output({ transition: { state: 'busy', controller: 'following', waiting, waitingUnlisted: 7 } });
    expect(text).toContain('note: waiting for the promotion of db on n1; next: start of vip on n1, shutdown of n1');
    expect(text).toContain('note: waiting for the fencing of n3; next: start of web on n2');
    expect(text).toMatch(/waiting for a free slot \(.*migration-limit\); next: migration of vm from n2/);
    expect(text).toContain('7 more actions are waiting');
  });

  test('reports an arbiter that is not voting, a harmful setting, and what the cluster is waiting for', () => {
    const quorum = { state: 'held', reason: '', device: { kind: 'arbiter', hasVoted: false } } as const;
    expect(output({ quorum })).toMatch(/the arbiter is not voting.*systole-arbiter is running/);
    expect(output({ quorum: { ...quorum, device: { kind: 'disk', hasVoted: false } } })).toBe('');
    expect(output({ quorum: { state: 'held', reason: '', warnings: ['two_node without wait_for_all'] } })).toMatch(
      /warning: two_node without wait_for_all/,
    );
    const waitsFor = { reason: 'n2 may still be booting', until: now };
    expect(output({ transition: { state: 'busy', controller: 'dc.integrating', waitsFor } })).toMatch(
      /note: no actions will start before .*: n2 may still be booting/,
    );
  });

  test('offers a cleanup for a standby caused by a failure', () => {
    const failures = [{ resource: 'web', node: 'n1', operation: 'monitor', intervalMs: 1000, count: 1, last: 0 }];
    const text = output({ nodes: [node('n1', { standby: true, standbyByFailure: true })], failures });
    expect(text).toMatch(/n1 is in standby: an operation with on-fail=standby.*systole resource cleanup web n1/);
    expect(text).not.toContain('node online');
  });

  test('reports each failed instance with the failure on its own node', () => {
    const row = { id: 'db', rsc: 'db', within: 'dbs', role: 'Started', flags: ['failed'], managed: true, failed: true };
    const failure = { resource: 'db', operation: 'monitor', intervalMs: 1000, count: 1 };
    const text = output({
      resources: ['n1', 'n2'].map((name) => ({ ...row, nodes: [name] })),
      failures: [
        { ...failure, node: 'n1', last: 1, reason: 'no space' },
        { ...failure, node: 'n2', last: 2, reason: 'no socket' },
      ],
    });
    expect(text).toMatch(/db has failed on n1: monitor failed: no space.*fix the cause on n1/);
    expect(text).toMatch(/db has failed on n2: monitor failed: no socket.*fix the cause on n2/);
  });

  test('reports a promotable clone without a promoted instance, unless none is wanted', () => {
    const db = (role: string, flags: readonly string[] = []) =>
      ({ id: 'db', rsc: 'db', within: 'dbs', role, nodes: ['n1'], flags, managed: true, failed: false }) as const;
    expect(output({ resources: [db('Unpromoted'), db('Unpromoted')] })).toMatch(
      /error: dbs is running but has no promoted instance/,
    );
    expect(output({ resources: [db('Unpromoted'), db('Promoted')] })).toBe('');
    expect(output({ resources: [db('Unpromoted', ['target-unpromoted'])] })).toBe('');
    expect(output({ resources: [db('Started')] })).toBe('');
  });

  test('on an excluded node, reports that the others are running and does not advise confirming them down', () => {
    const others = ['n2', 'n3'].map((name) => node(name, { state: 'offline', unclean: true, keepsOut: true }));
    const text = output({ quorate: false, nodes: [node('n1'), ...others] });
    expect(text).toMatch(/has quorum on n2.* n3 and is not admitting n1.*systole node readmit n1/);
    expect(text).not.toMatch(/unclean|clearstate|missing/);
  });

  test('distinguishes an excluded node from an offline node and from a duplicate name', () => {
    const kept = node('n2', { state: 'offline', keptOutMs: 25_000 });
    expect(output({ nodes: [node('n1'), kept] })).toMatch(/n2 is running but is quarantined.*25s.*node readmit n2/);
    expect(output({ nodes: [node('n1'), node('n2', { state: 'offline', release: 'earlier' })] })).toMatch(
      /n2 is running but cannot join: its release is too old.*install this release on n2/,
    );
    expect(output({ nodes: [node('n1'), node('n2', { claimedFrom: '10.0.0.4' })] })).toMatch(
      /another machine, 10.0.0.4, is using the node name n2 and cannot join/,
    );
  });
});

test('the remedy for an unclean node does not reboot it if fencing-action is off', () => {
  const facts = { ...noFacts, devicesFor: () => ['power'], keepsFencedOff: true };
  const [finding] = collectFindings(report(unclean), now, facts);
  expect(finding?.cures[0]?.command).toBe('systole node fence n2 off');
});
