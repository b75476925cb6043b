/** The state of each service's backups, for the status, the findings, the alerts and the metrics. */
import type { BackupProblem, BackupRow } from '@systole/api';
import { attributesOn, type Cib, jobRecordOf, type JobRun, nodeFacts, readFact } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { describeRun } from '../jobs/job-rows.ts';
import { lastEndedRun } from '../jobs/records.ts';
import { type Duty, lateAfterS, recordKey } from './schedule.ts';
import { backupTargets, latestReport, sourceOf } from './targets.ts';

/** Several uploads. */
const uploadLateAfterS = 180;

const failureOf = (runs: readonly JobRun[]): string | undefined => {
  const last = lastEndedRun({ runs });
  return last === undefined || last.result === 'succeeded' ? undefined : describeRun(last);
};

/** The texts have no time in them, so that a lasting problem sends one alert. */
function rowOf(cib: Cib, target: BackupTarget, now: number): BackupRow {
  const { service, location } = target;
  const runsOf = (duty: Duty): readonly JobRun[] =>
    jobRecordOf(cib.status, recordKey(service, duty))?.runs.map(({ boot: _boot, ...run }) => run) ?? [];
  const [node, runs, tests] = [sourceOf(cib, target), runsOf('backup'), runsOf('test')];
  const {
    periods = [],
    lastBackupAt,
    lastTestAt,
    suspectBefore,
    needsBackup,
    isInconsistent,
    problem,
  } = latestReport(cib, target) ?? {};
  const [failure, testFailure] = [failureOf(runs), failureOf(tests)];
  const [clusterProblem] = cib.status.nodes.flatMap(({ id, name = id }) =>
    (readFact(attributesOn(cib, name), nodeFacts.clusterBackup) ?? []).filter((one) => one.location === location),
  );
  const isOlder = (time: number | undefined, seconds: number): boolean =>
    node !== undefined && time !== undefined && now > time + seconds;
  const isUploadLate =
    target.kind !== 'files' && needsBackup === undefined && isOlder(periods.at(-1)?.to, uploadLateAfterS);
  const texts: Readonly<Record<BackupProblem['kind'], string | false | undefined>> = {
    upload:
      problem === undefined ? isUploadLate && 'recent changes have not been uploaded' : `uploads fail: ${problem}`,
    failed: failure && `the last full backup ${failure}`,
    late: isOlder(lastBackupAt, lateAfterS.backup) && 'the daily full backup is overdue',
    gap: needsBackup === 'gap' && 'the log has a gap, so new changes cannot be restored until the next full backup',
    inconsistent: isInconsistent && 'its files kept changing during the last backup, which may be inconsistent',
    test:
      testFailure === undefined
        ? isOlder(lastTestAt ?? periods[0]?.from, lateAfterS.test) && 'the weekly restore test is overdue'
        : `the last restore test ${testFailure}`,
    cluster: clusterProblem && `the cluster's configuration cannot be saved: ${clusterProblem.problem}`,
  };
  const problems = Object.entries(texts).flatMap(([kind, text]) =>
    typeof text === 'string' ? { kind: kind as BackupProblem['kind'], text } : [],
  );
  return {
    service,
    location,
    periods,
    ...defined({ node, suspectBefore, lastBackupAt, lastTestAt }),
    runs,
    tests,
    problems,
  };
}

/** `now` is Unix time in milliseconds. */
export const backupRows = (cib: Cib, now: number): readonly BackupRow[] =>
  backupTargets(cib.configuration).map((target) => rowOf(cib, target, now / 1000));
