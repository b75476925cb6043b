import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { simpleStatus } from '@systole/diagnostics/findings/simple-status';
import { renderStatus } from '../../src/render/status.ts';
import { troubles } from '@systole/diagnostics/findings/findings';
import { node, report, resource } from '../../../diagnostics/test/status-report.ts';

const now = Date.parse('2026-06-01T12:00:00Z');
const view = { hasColours: false, now };

describe('the status', () => {
  test('of a healthy cluster says so in one line', () => {
    expect(renderStatus(report(), view)).toContain('Cluster is healthy.');
    expect(simpleStatus(report())).toMatch(/^OK: 2 of 2 nodes online/);
  });

  test('leads with what is wrong, errors first, each with what to do', () => {
    const found = troubles(
      report({
        quorate: false,
        quorum: { state: 'lost', reason: '1 of 3 votes' },
        nodes: [node('n1'), node('n2', { state: 'offline' }), node('n3', { state: 'offline', unclean: true })],
        resources: [resource('web', { failed: true, flags: ['failed'] })],
      }),
    );
    expect(found.map(({ level }) => level)).toEqual(['error', 'error', 'error', 'warning']);
    expect(found[0]).toMatchObject({ text: 'no quorum: 1 of 3 votes' });
    expect(found[2]?.cures).toMatchObject([{ command: 'systole resource cleanup web n1' }]);
  });

  test('a resource that is active twice is an error, instances of an anonymous clone and fence devices are not', () => {
    const twice = { nodes: ['n1', 'n2'] };
    expect(troubles(report({ resources: [resource('web', twice)] }))[0]?.text).toBe(
      'web is active on multiple nodes: n1, n2',
    );
    expect(troubles(report({ resources: [resource('dlm', { ...twice, within: 'cl-dlm' })] }))).toEqual([]);
    expect(troubles(report({ resources: [resource('power', { ...twice, agent: 'stonith:fence_ipmilan' })] }))).toEqual(
      [],
    );
  });

  test('tells of a resource that ran twice until somebody has seen it', () => {
    const [found] = troubles(report({ ranTwice: [{ resource: 'web', nodes: ['n1', 'n2'], at: 0 }] }));
    expect(found).toMatchObject({
      level: 'error',
      text: expect.stringMatching(/^web ran on n1 and n2 at the same time/),
    });
    expect(found?.advice).toContain('systole resource cleanup web');
  });

  test('tells why a node was fenced, until somebody has seen it', () => {
    const row = { id: 'f', target: 'n2', action: 'reboot', state: 'ok', devices: ['power'], originator: 'n1' };
    const cause = 'the stop of db failed: timed out';
    const told = report({ fencing: [{ ...row, client: 'te', startedAt: now, reason: 'ok', cause }] });
    expect(troubles(told, now)).toMatchObject([{ code: 'fencing.done', level: 'note', cause }]);
    expect(troubles(told, now + 25 * 3_600_000)).toEqual([]);
  });

  test('tells whose disk is full, and when that stops all changes', () => {
    const nodes = [node('n1'), node('n2', { diskProblem: 'full' })];
    expect(troubles(report({ nodes })).map(({ level }) => level)).toEqual(['warning']);
    const [found, ...others] = troubles(report({ nodes, changesRefused: 'too few disks: n2: full' }));
    expect(found).toMatchObject({ level: 'error', text: expect.stringContaining('n2: full') });
    expect(others).toEqual([]);
  });

  test('says of standby what is so', () => {
    const nodes = [node('n1', { standby: true }), node('n2')];
    expect(troubles(report({ nodes }))[0]).toMatchObject({
      level: 'warning',
      text: 'node n1 is in standby, but web is still running there',
    });
    const busy = { state: 'busy', controller: 'dc.executing' } as const;
    expect(troubles(report({ nodes, transition: busy }))[0]?.text).toBe('node n1 is in standby: moving web away');
  });

  test('a failure of an anonymous clone is told once, not for each of its instances', () => {
    const instance = (name: string): StatusReport['resources'][number] =>
      resource('db', { nodes: [name], within: 'dbs' });
    const failure = { resource: 'db', node: 'n2', operation: 'monitor', intervalMs: 0, count: 1, last: 0 };
    const found = troubles(report({ resources: [instance('n1'), instance('n2')], failures: [failure] }));
    expect(found.map(({ text }) => text)).toEqual(['monitor of db failed on n2 once']);
  });

  test('what is stopped on purpose is counted, not listed, unless asked for', () => {
    const stopped = report({ resources: [resource('web', { role: 'Stopped', nodes: [], flags: ['disabled'] })] });
    expect(renderStatus(stopped, view)).toContain('1 disabled');
    expect(renderStatus(stopped, { ...view, showsInactive: true })).toContain('web  Stopped');
  });
});

describe('what was made so on purpose', () => {
  test('is told, but is no alarm', () => {
    const standby = report({ nodes: [node('n1'), node('n2', { standby: true })] });
    expect(troubles(standby)).toMatchObject([
      {
        level: 'note',
        text: 'node n2 is in standby: it runs no resources',
        cures: [{ label: 'Take n2 out of standby', command: 'systole node online n2' }],
      },
    ]);
    expect(simpleStatus(standby)).toMatch(/^OK/);
  });

  test('is an alarm where it leaves the whole cluster without recovery', () => {
    const maintained = report({ modes: ['maintenance'], resources: [resource('web', { flags: ['maintenance'] })] });
    expect(troubles(maintained).map(({ level }) => level)).toEqual(['warning']);
    expect(simpleStatus(maintained)).toMatch(/^WARNING: the cluster is in maintenance/);
  });

  test('a resource that runs nowhere is none of that, unless it is disabled', () => {
    const stopped = { role: 'Stopped', nodes: [] };
    expect(troubles(report({ resources: [resource('web', stopped)] }))[0]?.text).toBe('web is not running');
    expect(troubles(report({ resources: [resource('web', { ...stopped, flags: ['disabled'] })] }))).toEqual([]);
  });
});
