/** The full backup and the restore test of a service are jobs, with the same records and the same guarantees. They have no resource. */
import type { BackupReport, Job, JobRecord } from '@systole/cib';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { emptyRecord, lastEndedRun, openRun } from '../jobs/records.ts';

export const duties = ['backup', 'test'] as const;
export type Duty = (typeof duties)[number];

const schedules = { backup: '03:00', test: 'Sun 05:00' } as const;

/** The time between two scheduled runs, and a margin for a long one. */
export const lateAfterS = { backup: 36 * 3600, test: 9 * 86_400 } as const;
/** After a failure, a run that is needed is repeated at this interval, and a test also after the next backup. Each may read all the data. */
const retryS = { backup: 900, test: 6 * 3600 } as const;
/** The source's report follows a run within this time. */
const reportDelayS = 60;

export const recordKey = (service: string, duty: Duty): string => `${service}#${duty}`;

export const jobOf = ({ service }: BackupTarget, duty: Duty): Job => ({
  name: `${duty === 'backup' ? 'backup' : 'restore test'} of ${service}`,
  service,
  resource: recordKey(service, duty),
  schedule: schedules[duty],
  repeatsInterrupted: true,
  parameters: new Map(),
});

/** Whether a run should not wait for its schedule: it would be the first one, or close a gap, or the last one has failed. */
export function isNeededNow(duty: Duty, report: BackupReport, stored: JobRecord | undefined, now: number): boolean {
  const record = stored ?? emptyRecord;
  if (report.problem !== undefined || record.requestedBy !== undefined || openRun(record) !== undefined) return false;
  const { result = 'succeeded', endedAt = -Infinity } = lastEndedRun(record) ?? {};
  const hasFailed = result !== 'succeeded';
  const hasNewBackup = duty === 'test' && (report.lastBackupAt ?? -Infinity) >= endedAt;
  if (now < endedAt + (hasFailed && !hasNewBackup ? retryS[duty] : reportDelayS)) return false;
  if (duty === 'backup') return hasFailed || report.needsBackup !== undefined;
  return report.periods.length > 0 && (hasFailed || report.lastTestAt === undefined);
}
