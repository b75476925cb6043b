/** Asks for a full backup or a restore test outside the schedule. */
import { type Change, type Cib, jobRecordOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { refused } from '@systole/procedures/run';
import { emptyRecord, recordChange } from '../jobs/records.ts';
import { serviceNamed } from '../parts.ts';
import { type Duty, recordKey } from './schedule.ts';
import { backupTargets, sourceOf } from './targets.ts';

/** @throws SystoleError if the service does not exist, or has no backups. */
export function targetNamed({ configuration }: Pick<Cib, 'configuration'>, name: string): BackupTarget {
  serviceNamed(configuration, name);
  const target = backupTargets(configuration).find(({ service }) => service === name);
  if (target !== undefined) return target;
  throw refused(`${name} has no backups; to turn them on, run: ${sh`systole service set ${name} --backup`} LOCATION`);
}

/** The node that has the data to back up. @throws SystoleError if the service has no backups, or is not running. */
export function runningNode(cib: Cib, name: string): string {
  const node = sourceOf(cib, targetNamed(cib, name));
  if (node === undefined) throw refused(`${name} is not running; see "systole status"`);
  return node;
}

export const describeDuty = (duty: Duty, service: string): string =>
  `${duty === 'test' ? 'restore test' : 'backup'} of ${service}`;

/** A run that is in progress ends first. */
export function runRequest(cib: Cib, service: string, duty: Duty, user: string): Change {
  const record = jobRecordOf(cib.status, recordKey(service, duty));
  return recordChange(cib, recordKey(service, duty), record, { ...(record ?? emptyRecord), requestedBy: user });
}
