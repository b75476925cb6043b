/** Work on one machine's own files and services, outside the cluster's control. `machine/src/task.ts` implements the tasks. */
import type {
  FilesToPublish,
  KeptVersion,
  Ownership,
  PostgresqlSurveyRequest,
  Release,
  StorageSurveyRequest,
} from '@systole/api';
import type { BackupTaskInputs } from './backup-task.ts';
import type { DatabaseTaskInputs, Verdict } from './database-task.ts';

export type { Verdict };

/** A PostgreSQL server, described by its `ocf:systole:pgsql` primitive. */
export interface PairMember {
  readonly resource: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly peer: string;
}

/** The state of a server before its setup, which a rollback restores. It is stored in the CIB, so it has no secrets. */
export interface StandAloneState {
  readonly isRunning: boolean;
  readonly startConf: string;
  readonly enabledUnits: readonly string[];
  readonly hasListenFile: boolean;
  /** The agent has managed this server before. */
  readonly hasAgentState: boolean;
  /** `.pgpass` has the replication password. */
  readonly hasPassword: boolean;
}

export interface ServerSetup extends PairMember {
  readonly before: StandAloneState;
}

export interface PrimarySetup extends ServerSetup {
  /** The lines to add to `pg_hba.conf`. */
  readonly rules: readonly string[];
  readonly hasRole: boolean;
  /** The value that `ALTER SYSTEM` has given to `synchronous_standby_names`, which the agent removes. */
  readonly standbyNames?: string;
}

export interface StandbySetup extends ServerSetup {
  /** Names the copy of `pg_hba.conf` that this setup saves. */
  readonly startedAt: number;
  /** Its data will be replaced with a copy, so the server must be empty. */
  readonly isReplaced?: boolean;
}

/** What a standby must have to hold a copy of the primary. */
export interface CopySource {
  readonly bytes: number;
  readonly tablespaces: readonly string[];
}

/** The answers to the questions of a survey about PostgreSQL. */
export interface PostgresqlAnswers {
  /** Has no server if PostgreSQL is not installed. */
  readonly data: {
    readonly server?: {
      /** Those that describe its installation. */
      readonly parameters: Readonly<Record<string, string>>;
      /** What it has that a new server would not. */
      readonly contents: readonly string[];
      /** The agent has managed it before, under this resource's name. */
      readonly isFormerCopy: boolean;
    };
  };
  readonly primary: Pick<PrimarySetup, 'before' | 'rules' | 'hasRole' | 'standbyNames'> & {
    readonly verdict: Verdict;
    readonly opensAddresses: boolean;
    /** `pg_hba.conf` with the `rules`. */
    readonly hba: string;
    readonly source: CopySource;
  };
  readonly standby: {
    readonly before: StandAloneState;
    readonly hba: string;
    readonly contents: readonly string[];
    /** In the file systems of the data directory and the tablespaces. */
    readonly freeBytes: number;
    /** The locations of the primary's tablespaces that the server's user cannot write or create here. */
    readonly unusableTablespaces: readonly string[];
  };
  /** A server of an existing database. */
  readonly member: {
    readonly hba: string;
    /** Only while it is running as the primary. */
    readonly primary?: {
      readonly version: number;
      /** The number of standbys for which it has WAL senders and replication slots. */
      readonly standbysMax: number;
      readonly source: CopySource;
    };
  };
  /** Whether the primary can require TLS. */
  readonly encryption: {
    readonly verdict: Verdict;
    /** A rule that the setup has added to `pg_hba.conf` does not require TLS, or admits the superuser. */
    readonly hasOpenRules: boolean;
  };
}

/** One node's copy of a volume, described by the parameters of `ocf:systole:volume`. */
export interface LocalCopy {
  readonly node: string;
  readonly disk: string;
  readonly parameters: Readonly<Record<string, string>>;
}

/** The directories of a service on one node. */
export interface DataDirectories {
  readonly name: string;
  readonly directories: readonly string[];
  /** Appended to the name of each original directory. */
  readonly suffix: string;
  /** The units that must not start unless the directories are mounted. */
  readonly units: readonly string[];
}

export type GuardedUnits = Omit<DataDirectories, 'suffix'>;

/** One version of a service's files or release. */
export interface VersionOf {
  readonly service: string;
  readonly version: string;
}

export interface NewFiles extends FilesToPublish {
  readonly current: string | undefined;
  readonly origin: Omit<KeptVersion, 'version'>;
  /** The service stores data on this node or on shared storage, so it may have written any of its files. */
  readonly keepsData: boolean;
  /** Takes only what deploys and packages have changed, which must have this digest. */
  readonly adopts?: string;
}

export interface FilesInstallation extends VersionOf {
  /** The version that is installed. */
  readonly from: string | undefined;
  /** It may be undone. */
  readonly isTrial: boolean;
  /** `from` does not describe the disk, so every file is compared. */
  readonly isMixed: boolean;
  /** As in `NewFiles`. A foreign file is then replaced only if the operator has published that very path. */
  readonly keepsData: boolean;
}

export interface ReleaseCommand extends VersionOf {
  readonly step: keyof Release;
  /** For `test`: the other services of the release whose instances on this node have passed it. */
  readonly passed?: readonly string[] | undefined;
  /** The installed versions of the files of all services. What the command changes among them is recorded. */
  readonly files: readonly string[];
  /** The path of the driver for health checks. */
  readonly healthCheck: string;
}

interface TaskInputs extends BackupTaskInputs, DatabaseTaskInputs {
  readonly 'version-create': NewFiles;
  readonly 'version-kept': Pick<VersionOf, 'version'>;
  readonly 'version-rehearse': FilesInstallation;
  readonly 'version-install': FilesInstallation;
  readonly 'version-undo': VersionOf;
  readonly 'version-drift': Pick<VersionOf, 'version'>;
  readonly 'version-command': ReleaseCommand;
  readonly 'volume-survey': StorageSurveyRequest;
  readonly 'volume-initialize': LocalCopy;
  readonly 'volume-erase': LocalCopy;
  /** Missing parent directories are created as `parents` describes them. */
  readonly 'volume-set-aside': DataDirectories & { readonly parents: readonly Ownership[] };
  readonly 'volume-put-back': DataDirectories;
  readonly 'volume-guard-units': GuardedUnits;
  readonly 'volume-import': DataDirectories & LocalCopy;
  /** With `isOptional`, data that does not fit is left on the disk. */
  readonly 'volume-export': DataDirectories & LocalCopy & { readonly isOptional: boolean };
  readonly 'postgresql-survey': PostgresqlSurveyRequest;
  readonly 'postgresql-allow-rewind': PairMember;
  readonly 'postgresql-check-restart': Pick<PairMember, 'parameters'>;
  readonly 'postgresql-prepare-primary': PrimarySetup;
  readonly 'postgresql-restore-primary': PrimarySetup;
  readonly 'postgresql-prepare-standby': StandbySetup;
  readonly 'postgresql-restore-standby': StandbySetup;
  readonly 'postgresql-stop': ServerSetup;
  readonly 'postgresql-await-tls': PairMember;
  readonly 'postgresql-require-tls': PairMember;
}

/** Every task can be repeated, also after it was interrupted. */
export type Task = {
  readonly [Name in keyof TaskInputs]: { readonly name: Name; readonly input: TaskInputs[Name] };
}[keyof TaskInputs];

export type VolumeTask = Extract<Task, { readonly name: `volume-${string}` }>;

export type DatabaseTask = Extract<Task, { readonly name: `database-${string}` }>;

export const isDatabaseTask = (task: Task): task is DatabaseTask => task.name.startsWith('database-');

export const isVolumeTask = (task: Task): task is VolumeTask => task.name.startsWith('volume-');

export type VersionTask = Extract<Task, { readonly name: `version-${string}` }>;

export const isVersionTask = (task: Task): task is VersionTask => task.name.startsWith('version-');

export type BackupTask = Extract<Task, { readonly name: `backup-${string}` }>;

export const isBackupTask = (task: Task): task is BackupTask => task.name.startsWith('backup-');
