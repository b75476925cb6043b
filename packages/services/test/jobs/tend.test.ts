/** The order of claims, launches and reports, on a machine and a cluster that do what each test says. */
import { applyChange, type Cib, emptyCib, type JobRecord, type JobRun } from '@systole/cib';
import { expect, test } from 'vitest';
import { withEnding } from '../../src/jobs/records.ts';
import { type JobHost, type JobSituation, tend } from '../../src/jobs/tend.ts';
import { localInstance } from '../../src/keeper/local-instance.ts';
import { added, service } from '../definition/support.ts';

const resource = 'backup-server';
const scheduled = added(service('backup --command dump --schedule daily')).configuration;
const timed = added(service('backup --unit backup.timer --no-data')).configuration;
const due: JobRecord = { schedule: 'daily', timeZone: 'Europe/Berlin', plannedAt: 900, next: 1000, runs: [] };
const claim: JobRun = { id: 'run', node: 'n1', trigger: 'schedule', due: 1000, startedAt: 1000, boot: 'first' };
const claimed: JobRecord = { ...due, next: 1100, runs: [claim] };

/** A step that returns immediately. */
const giving = <Result>(result: Result) =>
  function* () {
    yield* [];
    return result;
  };

interface Case {
  readonly configuration?: Cib['configuration'];
  readonly now?: number;
  readonly host?: Partial<JobHost>;
  /** What has changed by the time that the first change is stored. */
  readonly later?: Partial<JobSituation>;
  readonly mayStart?: boolean;
  readonly isConfirmed?: boolean;
}

function tended(
  record: JobRecord,
  { configuration = scheduled, now = 1000, host, later, mayStart = true, isConfirmed = true }: Case = {},
) {
  const first: Cib = { ...emptyCib, configuration, status: { ...emptyCib.status, jobs: { [resource]: record } } };
  let cib = first;
  const launched: string[] = [];
  const facts = { self: 'n1', isDc: true, now, timeZone: 'UTC', holders: ['n1'] };
  const whole: JobHost = {
    situation: () => ({ ...facts, cib, isGone: () => false, mayStart: () => mayStart, ...(cib !== first && later) }),
    commit: (change) => {
      const applied = applyChange(cib, change);
      if (applied.ok) cib = applied.value;
      return giving(applied.ok && isConfirmed)();
    },
    newRunId: () => 'run',
    nextTime: (_schedules, _timeZone, after) => giving(after + 100)(),
    inspect: (_job, run) => giving({ boot: 'first', state: run ? 'running' : 'ready' } as const)(),
    launch: (_job, { id }) => giving(void launched.push(id))(),
    readTimer: giving({ schedules: ['daily'] }),
    triggerTimer: () => giving(void launched.push('timer'))(),
    report: () => undefined,
    ...host,
  };
  expect(tend(whole, resource).next().done).toBe(true);
  return { record: cib.status.jobs?.[resource], launched };
}

test('a due run is claimed and launched, and the next is planned from the present, in the same time zone', () => {
  expect(tended(due, { now: 5000 })).toEqual({
    record: { ...due, plannedAt: 5000, next: 5100, runs: [{ ...claim, startedAt: 5000 }] },
    launched: ['run'],
  });
});

test('a record without a due time gets the first one since it was planned, and is otherwise left alone', () => {
  const { next: _next, ...lost } = due;
  expect(tended(lost, { now: 5000 }).record).toEqual({ ...due, plannedAt: 5000, next: 1000 });
  expect(tended(lost, { now: 5000, host: { nextTime: giving(undefined) } }).record).toBe(lost);
});

test('a schedule that cannot be planned is stored without a due time, so that it is reported', () => {
  const stored: unknown[] = [];
  const host: Partial<JobHost> = {
    nextTime: () => expect.unreachable('cannot parse'),
    commit: ({ edits }) => giving(stored.push(...edits) > 0)(),
  };
  expect(() => tended({ ...due, schedule: 'weekly' }, { host })).toThrow('cannot parse');
  expect(stored).toEqual([
    expect.objectContaining({ after: { schedule: 'daily', timeZone: 'UTC', plannedAt: 1000, runs: [] } }),
  ]);
});

test('output that is stored in a record is deleted', () => {
  const ended = withEnding(claimed, { result: 'failed', endedAt: 1001 });
  expect(tended({ ...ended, runs: ended.runs.map((run) => ({ ...run, output: 'password' })) }).record).toEqual(ended);
});

const otherClaim = { ...emptyCib.status, jobs: { [resource]: { runs: [{ ...claim, id: 'other' }] } } };

test.for<[string, Case]>([
  ['the claim is not confirmed', { isConfirmed: false }],
  ['the member has adopted a CIB with another claim', { later: { cib: { ...emptyCib, status: otherClaim } } }],
  ['the job has moved', { later: { holders: ['n2'] } }],
  ['another partition may have it', { later: { mayStart: () => false } }],
  ['the agent is stopped', { host: { inspect: giving({ state: 'stopped' } as const) } }],
])('nothing is launched if %s', ([, changes]) => {
  expect(tended(due, changes).launched).toEqual([]);
});

test('a claim that the machine does not know is due again in the same boot, and interrupted in a later one', () => {
  const after = (boot: string) => tended(claimed, { host: { inspect: giving({ boot, state: 'ready' } as const) } });
  expect(after('first').record).toEqual(due);
  expect(after('second').record).toMatchObject({ next: 1100, runs: [{ result: 'interrupted' }] });
});

test('a run that cannot be launched has failed, and is not tried again', () => {
  const host = { launch: giving('no space'), inspect: giving({ boot: 'first', state: 'ready' } as const) };
  expect(tended(due, { host }).record).toMatchObject({ next: 1100, runs: [{ result: 'failed', cause: 'no space' }] });
});

test('a due time that passed before the timer was started is recorded as missed, and is not made up', () => {
  const at = (now: number, activeSince: number, record = due) =>
    tended(record, { configuration: timed, now, host: { readTimer: giving({ schedules: ['daily'], activeSince }) } });
  const { record = due, launched } = at(1010, 1005);
  expect(record).toMatchObject({ next: 1110, runs: [{ result: 'missed', due: 1000 }] });
  expect(launched).toEqual([]);
  expect(at(1015, 1005, record).record).toEqual(record);
  // systemd may still fire it.
  expect(at(1010, 500).record).toEqual(due);
  expect(at(1050, 500).record).toMatchObject({ next: 1150, runs: [] });
});

test('the run of a timer is recorded once', () => {
  const host = { readTimer: giving({ schedules: ['daily'], run: { id: 'invocation', startedAt: 1000 } }) };
  const { record = due } = tended(due, { configuration: timed, host });
  expect(record.runs).toMatchObject([{ id: 'invocation', trigger: 'timer' }]);
  const ended = withEnding(record, { result: 'succeeded', endedAt: 1000 });
  expect(tended(ended, { configuration: timed, host }).record).toEqual(ended);
});

test("a request starts a timer's service only if the job may start, and once the request is used up", () => {
  const launchedWith = (changes: Case) =>
    tended({ ...due, requestedBy: 'ann' }, { configuration: timed, ...changes }).launched;
  expect(launchedWith({})).toEqual(['timer']);
  expect(launchedWith({ mayStart: false })).toEqual([]);
  expect(launchedWith({ isConfirmed: false })).toEqual([]);
});

test('only a successful run counts as the last success', () => {
  expect(withEnding(claimed, { result: 'succeeded', endedAt: 1001 }).lastSuccessAt).toBe(1001);
  expect(withEnding(claimed, { result: 'failed', endedAt: 1001 }).lastSuccessAt).toBeUndefined();
});

test('new files or a new release do not restart a job, which would interrupt its run', () => {
  const runsWith = (configuration: Cib['configuration']) =>
    localInstance({ ...emptyCib, configuration }, expect.unreachable, 'n1', 'backup').runs;
  expect(runsWith(scheduled)).toEqual([]);
  expect(runsWith(timed)).toHaveLength(1);
});
