/** The backups of a service's data. Times are seconds since the Unix epoch. */
import type { JobRun } from '@systole/cib';

/**
 * `upload`: changes do not reach the location. `failed`, `late`: the full backup. `gap`: a part of the log is missing. `inconsistent`: files
 * changed during the backup. `test`: the restore test has failed or is overdue. `cluster`: the configuration cannot be saved.
 */
export const backupProblemKinds = ['upload', 'failed', 'late', 'gap', 'inconsistent', 'test', 'cluster'] as const;

export interface BackupProblem {
  readonly kind: (typeof backupProblemKinds)[number];
  readonly text: string;
}

export interface BackupRow {
  readonly service: string;
  readonly location: string;
  /** The node that uploads the data. Absent while the service is not running. */
  readonly node?: string;
  /** The periods to which the service can be restored, oldest first. Empty until a node has read the location. */
  readonly periods: readonly { readonly from: number; readonly to: number }[];
  /** Earlier times depend on backups of which one has failed a restore test. */
  readonly suspectBefore?: number;
  readonly lastBackupAt?: number;
  /** When a restore test last succeeded. */
  readonly lastTestAt?: number;
  /** The latest full backups, and the latest restore tests, newest first. */
  readonly runs: readonly JobRun[];
  readonly tests: readonly JobRun[];
  readonly problems: readonly BackupProblem[];
}
