/** What the CIB says about the backups of a service. */

/** The service is stopped, because `systole restore` has not restored its data yet. */
export const awaitingRestoreMetaName = 'systole-awaiting-restore';

/** From the node on which the service is active. Times are seconds since the Unix epoch. */
export interface BackupReport {
  readonly location: string;
  /** The periods to which the service can be restored, oldest first. */
  readonly periods: readonly { readonly from: number; readonly to: number }[];
  readonly lastBackupAt?: number;
  readonly lastTestAt?: number;
  /** Changes cannot be restored until the next full backup: there is none yet, a part of the log is missing, or the last one has failed a test. */
  readonly needsBackup?: 'first' | 'gap' | 'damage';
  /** Earlier times depend on backups of which one has failed a test. */
  readonly suspectBefore?: number;
  /** The files of the last full backup were changing while they were read. */
  readonly isInconsistent?: true;
  /** The end of the uploaded log. */
  readonly position?: number;
  /** Why the last upload has failed. The other fields are then from an earlier one. */
  readonly problem?: string;
}
