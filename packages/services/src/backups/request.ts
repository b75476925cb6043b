/** Asks for a full backup or a restore test outside the schedule. */
import { type Change, type Cib, jobRecordOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { refused } from '@systole/procedures/run';
import { emptyRecord, recordChange } from '../jobs/records.ts';
import { serviceNamed } from '../parts.ts';
import { type Duty, recordKey } from './schedule.ts';
import { backupTargets } from './targets.ts';

/** @throws SystoleError if the service does not exist, or has no backups. */
export function targetNamed({ configuration }: Pick<Cib, 'configuration'>, name: string): BackupTarget {
  serviceNamed(configuration, name);
  const target = backupTargets(configuration).find(({ service }) => service === name);
  if (target !== undefined) return target;
  throw refused(`${name} has no backups; to turn them on, run: ${sh`systole service set ${name} --backup`} LOCATION`);
}

/** A run that is in progress ends first. */
export function runRequest(cib: Cib, service: string, duty: Duty, user: string): Change {
  const record = jobRecordOf(cib.status, recordKey(service, duty));
  return recordChange(cib, recordKey(service, duty), record, { ...(record ?? emptyRecord), requestedBy: user });
}
