/** The definition of a job and of `--with`, and what is reported about runs. */
import type { ResourceRow } from '@systole/api';
import { type Configuration, emptyCib, emptyConfiguration, type JobRecord, jobsOf, recoveryClass } from '@systole/cib';
import { jobFindings } from '@systole/diagnostics/findings/jobs';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { withChangedService } from '../../src/definition/apply.ts';
import { changesOf, stagesOf } from '../../src/definition/change-plan.ts';
import { describeDifference } from '../../src/definition/differences.ts';
import { manualEdits } from '../../src/definition/manual-edits.ts';
import { needNoDependents } from '../../src/definition/removal.ts';
import { wholeRequest } from '../../src/definition/request.ts';
import { repeatingTimers } from '../../src/definition/timers.ts';
import { jobRows, lateAfterS } from '../../src/jobs/job-rows.ts';
import { withDismissal, withEnding } from '../../src/jobs/records.ts';
import { requestRun } from '../../src/jobs/request-run.ts';
import { serviceNamed } from '../../src/parts.ts';
import { added, change, loaded, node, service, surveyed } from '../definition/support.ts';

const database = configured('primitive pg ocf:systole:stateful\nclone db pg meta promotable=true', emptyConfiguration);
const backup = added(service('backup --command dump --schedule 03:00 --with db'), database);
const web = added(service('web --unit nginx --ip 10.0.0.9 --stateless')).configuration;

test('a job follows the primary, and cannot move it', () => {
  expect(backup.text).toMatch(/ocf:systole:job params command=dump schedule="?03:00/);
  expect(backup.text).not.toContain('data-storage');
  expect(backup.configuration.constraints).toMatchObject([
    { dependent: 'backup', primary: 'db', primaryRole: 'Promoted', influence: false },
    { first: 'db', firstAction: 'promote', symmetrical: false },
  ]);
  expect(() => needNoDependents(backup.configuration, 'db')).toThrow('systole service set backup --unset with');
});

test('a stateless service stays stateless with a companion, which follows its address', () => {
  const { configuration } = added(service('renew --command renew --schedule daily --with web'), web);
  for (const id of ['web-server', 'web-ip']) expect(recoveryClass(configuration, id)).toBe(recoveryClass(web, id));
  const primaries = ({ constraints }: typeof web) =>
    constraints.flatMap((one) => (one.kind === 'colocation' && one.dependent === 'renew' ? [one.primary] : []));
  const after = (line: string) => {
    const request = change(configuration, line);
    return stagesOf(configuration, request, surveyed(request)).final;
  };
  expect(primaries(configuration)).toEqual(['web-ip']);
  expect(primaries(after('web --ip 10.0.0.10'))).toEqual(['web-ip2']);
  expect(primaries(after('web --unset ip'))).toEqual(['web']);
  expect(primaries(after('renew --unset with'))).toEqual([]);
});

test.for([
  ['a --unit a.timer --schedule daily', 'has its own schedule'],
  ['a --command x --command y --schedule daily', 'one unit or one command'],
  ['a --command x --ip 10.0.0.1 --schedule daily', 'contradicts --ip'],
  ['a --command x --schedule @weekly', 'not a cron expression; use "Sun 00:00"'],
  ['a --command x --run-timeout 1h', 'requires --schedule'],
] as const)('%s is refused', ([line, text]) => {
  expect(() => service(line)).toThrow(text);
});

test('a job cannot get what it could not be added with', () => {
  expect(() => change(backup.configuration, 'backup --ip 10.0.0.1')).toThrow('contradicts --ip');
  expect(() => change(backup.configuration, 'backup --unit a.timer')).toThrow('has its own schedule');
});

test('a timer beside another program is a job without a schedule of ours', () => {
  const { configuration } = added(service('shop --unit shop --unit report.timer --no-data'));
  expect(jobsOf(configuration)).toMatchObject([{ name: 'shop (report.timer)', unit: 'report.timer' }]);
  expect(jobsOf(configuration)[0]?.schedule).toBeUndefined();
});

describe('a calendar timer', () => {
  const timers = (...schedules: readonly string[]) =>
    schedules.map((schedule, index) =>
      node(`n${index + 1}`, {
        calendarTimer: { service: 'report.service', schedule },
        persistentTimers: [{ timer: 'report.timer', service: 'report.service', schedules: [schedule] }],
      }),
    );
  const line = 'report --unit report.timer --no-data';
  const { configuration } = added(service(line), emptyConfiguration, timers('daily', 'daily'));
  const after = (before: Configuration, options: string, nodes = timers('weekly')) => {
    const request = change(before, `report ${options}`);
    return withChangedService(before, request, surveyed(request, nodes));
  };

  test('becomes a job, and keeps the definition that was given', () => {
    expect(jobsOf(configuration)).toMatchObject([{ name: 'report', schedule: 'daily', unit: 'report.service' }]);
    const report = loaded(configuration, 'report');
    expect([report.stored, report.current]).toEqual([service(line).definition, service(line).definition]);
    expect(wholeRequest('report', report, service(line).definition).named.size).toBe(0);
    expect(manualEdits(configuration, serviceNamed(configuration, 'report'), report)).toEqual([]);
  });

  test('is read again only by a change that names it', () => {
    expect(jobsOf(after(configuration, '--shared-data'))).toMatchObject([{ schedule: 'daily' }]);
    expect(jobsOf(after(configuration, '--unit report.timer'))).toMatchObject([{ schedule: 'weekly' }]);
    expect(after(configuration, '--unit report.timer', timers('daily'))).toBe(configuration);
    expect(
      changesOf(configuration, after(configuration, '--unit report.timer'), 'report').map(describeDifference),
    ).toEqual([expect.stringMatching(/schedule.*daily.*weekly/)]);
    const observed = added(service(line)).configuration;
    expect(jobsOf(after(observed, '--unit report.timer'))).toMatchObject([{ schedule: 'weekly' }]);
  });

  test.for([
    ['', ['daily', 'daily'], true],
    ['', ['daily', 'weekly'], false],
    [' --ip 10.0.0.100', ['daily'], false],
    [' --unit shop', ['daily'], false],
  ] as const)(
    'with "%s" and the schedules %j is taken over, or else must not be persistent',
    ([more, all, isTaken]) => {
      const [request, nodes] = [service(line + more), timers(...all)];
      const [job] = jobsOf(added(request, emptyConfiguration, nodes).configuration);
      expect(job?.unit).toBe(isTaken ? 'report.service' : 'report.timer');
      expect(repeatingTimers(request, surveyed(request, nodes)).length === 0).toBe(isTaken);
    },
  );
});

const running: JobRecord = { next: 1000, runs: [{ id: 'a', node: 'n1', trigger: 'schedule', startedAt: 100 }] };
const failed = withEnding(running, { result: 'failed', endedAt: 101, cause: 'exit code 2' });

function stateWith(record: JobRecord, now: number, more: Partial<ResourceRow> = {}) {
  const status = { ...emptyCib.status, jobs: { 'backup-server': record } };
  const cib = { ...emptyCib, configuration: backup.configuration, status };
  const row = { id: 'backup-server', role: 'Started', nodes: ['n1'], managed: true, flags: [], ...more } as ResourceRow;
  const jobs = jobRows(cib, [row], now * 1000);
  return {
    jobs,
    findings: jobFindings({ jobs, resources: [row] }),
    request: () => requestRun(cib, jobs, 'backup', 'ann'),
  };
}

test('a failed run is reported until another succeeds, a cleanup dismisses it, or the job is stopped', () => {
  const finding = {
    code: 'job.failed',
    text: 'job backup: the last run failed on n1: exit code 2',
  };
  expect(stateWith(failed, 500).findings).toMatchObject([finding]);
  const again = { ...failed, runs: [...running.runs, ...failed.runs] };
  expect(stateWith(again, 500).findings).toMatchObject([finding]);
  expect(stateWith(withEnding(again, { result: 'succeeded', endedAt: 400 }), 500).findings).toEqual([]);
  expect(stateWith(withDismissal(failed), 500).findings).toEqual([]);
  expect(stateWith(failed, 5000, { flags: ['disabled'] }).findings).toEqual([]);
});

test('a manual repeat is not advised during an automatic one', () => {
  const interrupted = withEnding(running, { result: 'interrupted', endedAt: 101 });
  const repeat = { id: 'b', node: 'n2', trigger: 'repeat', startedAt: 110 } as const;
  expect(stateWith(interrupted, 500).findings[0]?.advice).toContain('systole service run backup');
  expect(stateWith({ ...interrupted, runs: [repeat, ...interrupted.runs] }, 500).findings[0]?.advice).toBe(
    'it is repeated automatically; for the result: systole service show backup',
  );
});

test('an overdue run is missed, or waits for one that is overlong', () => {
  const late = 1000 + lateAfterS + 1;
  expect(stateWith(running, late - 1).findings).toEqual([]);
  expect(stateWith(running, late).findings).toMatchObject([{ code: 'job.overlong' }]);
  expect(stateWith(failed, late, { role: 'Stopped', nodes: [] }).findings).toMatchObject([
    { code: 'job.missed', text: expect.stringContaining('not active on any node') },
  ]);
});

test('a job without a next run is reported, unless it is stopped or has not been planned yet', () => {
  const record = { schedule: '03:00', plannedAt: 100, runs: [] };
  expect(stateWith(record, 500).findings).toMatchObject([{ code: 'job.unscheduled' }]);
  expect(stateWith(record, 500, { flags: ['disabled'] }).findings).toEqual([]);
  expect(stateWith({ runs: [] }, 500).findings).toEqual([]);
});

test('a run is requested only if it can begin', () => {
  expect(stateWith(failed, 500).request().change.edits).toMatchObject([{ after: { requestedBy: 'ann' } }]);
  expect(stateWith(running, 500).request).toThrow('already running on n1');
  expect(stateWith(failed, 500, { flags: ['disabled'] }).request).toThrow('is stopped');
  expect(stateWith(failed, 500, { managed: false }).request).toThrow('in maintenance');
});

test('the status has no output of a run, even if its record has', () => {
  const runs = failed.runs.map((run) => ({ ...run, output: 'password' }));
  expect(JSON.stringify(stateWith({ ...failed, runs }, 500))).not.toContain('password');
});

test('a job that was stored without a declaration still has no data, and matches its file', () => {
  const line = 'dump --command dump --schedule daily';
  const stored = JSON.stringify(added(service(`${line} --no-data`)).configuration).replace(' no-data', '');
  const configuration = JSON.parse(stored) as Configuration;
  const existing = loaded(configuration, 'dump');
  expect([existing.stored['no-data'], existing.current['no-data']]).toEqual([undefined, true]);
  const request = wholeRequest('dump', existing, service(line).definition);
  expect(withChangedService(configuration, request, surveyed(request))).toBe(configuration);
});
