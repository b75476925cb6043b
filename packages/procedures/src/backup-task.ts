/** The inputs of the tasks that back up and restore the data of a service. None has a secret. */
import type { Preparation } from './preparation-task.ts';

/** The replication slot that keeps PostgreSQL's WAL until it has been uploaded. */
export const backupSlotName = 'systole_backup';

/** A service that has the option `backup`. */
export interface BackupTarget {
  readonly service: string;
  readonly kind: Preparation['kind'] | 'files';
  /** A directory, or `s3://BUCKET/PREFIX`. */
  readonly location: string;
  readonly keepMs: number;
  /** The primitive that runs its program or its database server, with its parameters. */
  readonly resource: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** For `files`: the directories. */
  readonly paths: readonly string[];
  /** The mount points that hold its data. */
  readonly mounts: readonly string[];
}

interface OfTarget {
  readonly target: BackupTarget;
}

export interface Restoration extends OfTarget {
  /** Unix time in milliseconds. Without it, the latest state is restored. */
  readonly at?: number;
  /** Names the directories of the restored data and of the replaced data: a time such as `20270301T135900Z`. */
  readonly id: string;
}

export interface BackupTaskInputs {
  /** Uploads the latest changes, and returns a `BackupReport`. */
  readonly 'backup-archive': OfTarget;
  /** Makes a standby keep the log after this position, which it would have to upload after a failover. */
  readonly 'backup-retain': OfTarget & { readonly position: number | undefined };
  /** Drops the replication slot of a PostgreSQL server that no longer has backups. */
  readonly 'backup-release': Pick<BackupTarget, 'parameters'>;
  /** Takes a full backup, and then deletes the expired ones. */
  readonly 'backup-take': OfTarget;
  /** If the cluster's own backup is damaged, it is saved again with `shell`. */
  readonly 'backup-test': OfTarget & { readonly shell: readonly string[] };
  /** Stores the file of `systole backup`. `shell` is the command line that runs `systole`. */
  readonly 'backup-cluster': { readonly location: string; readonly keepMs: number; readonly shell: readonly string[] };
  /** Restores the data beside the present data, and returns its time as `at`. A node whose server has never run needs the `preparation` first. */
  readonly 'backup-stage': Restoration & { readonly preparation?: Preparation };
  readonly 'backup-unstage': Restoration;
  /** Exchanges the two. The service must be stopped. */
  readonly 'backup-install': Restoration;
}
