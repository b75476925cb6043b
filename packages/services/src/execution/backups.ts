/** Waits for the backups of a service: for its first upload, and for a full backup or a restore test that a command has requested. */
import type { BackupRow, StatusReport } from '@systole/api';
import type { JobRun } from '@systole/cib';
import { printable, SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import { describeDuty } from '../backups/request.ts';
import type { Duty } from '../backups/schedule.ts';
import { backupTargets, latestReport, sourceOf } from '../backups/targets.ts';
import { describeBackups } from '../backups/times.ts';
import { describeRun } from '../jobs/job-rows.ts';
import type { Answer } from '../planning/plan.ts';
import { ask } from '../planning/planner.ts';
import { type Execution, host } from './host.ts';
import { observe } from './observe.ts';
import type { Session } from './watch.ts';

const timeoutMs = 90_000;
const pollMs = 500;

/** @throws SystoleError if the upload fails. The option stays, and the node keeps trying. */
export function* awaitFirstUpload(name: string): Execution {
  for (const began = (yield* observe()).now; ; yield* call('sleep', pollMs)) {
    const { cib, now } = yield* observe();
    const target = backupTargets(cib.configuration).find(({ service }) => service === name);
    if (target === undefined) return;
    const [node, report] = [sourceOf(cib, target), latestReport(cib, target)];
    if (node === undefined) return yield* call('remark', `note: the backups begin when ${name} is running`);
    if (report?.problem !== undefined)
      throw new SystoleError(
        'failed',
        `${node} cannot upload the backups of ${name}: ${report.problem}\nThe definition of ${name} was stored, and the node keeps trying.`,
      );
    if (report !== undefined)
      return yield* call(
        'remark',
        `note: ${node} can write to ${target.location}; "systole status" shows when ${name} can be restored`,
      );
    if (now - began > timeoutMs)
      throw new SystoleError('timedOut', `${node} has not uploaded anything for ${name} yet; see "systole status"`);
  }
}

export function* runBackup(duty: Duty, { command: { name }, plan, before }: Session): Execution<Answer> {
  const [what, isTest] = [describeDuty(duty, name), duty === 'test'];
  const rowIn = ({ backups }: StatusReport): BackupRow | undefined => backups?.find(({ service }) => service === name);
  const runsOf = (row: BackupRow | undefined): readonly JobRun[] => (isTest ? row?.tests : row?.runs) ?? [];
  const earlier = new Set(runsOf(rowIn((yield* observe()).status)).map(({ id }) => id));
  yield* ask('backUpService', { name, ...(isTest && { test: 'true' }) });
  yield* host('started', plan);
  yield* host('announce', `Waiting for the ${what}. If you press Ctrl-C, it continues.`);
  for (; ; yield* call('sleep', pollMs)) {
    const row = rowIn((yield* observe()).status);
    const run = runsOf(row).findLast(({ id }) => !earlier.has(id));
    if (row === undefined || (run === undefined && row.node === undefined))
      throw new SystoleError('failed', `${name} has stopped, or no longer has backups`);
    if (run?.result === undefined) continue;
    const text = `The ${what} ${printable(describeRun(run))}`;
    if (run.result !== 'succeeded') throw new SystoleError('failed', text, { details: { run } });
    for (const problem of isTest ? [] : row.problems) yield* call('remark', `warning: ${printable(problem.text)}`);
    const state = isTest ? '' : `\n${name}: ${describeBackups(row, before.present.timeZone)}`;
    return { facts: { service: name, run, periods: row.periods }, text: `${text}.${state}` };
  }
}
