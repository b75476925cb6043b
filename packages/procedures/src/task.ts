/** Work on one machine's own files and services, outside the cluster's control. `machine/src/task.ts` implements the tasks. */
import type { Ownership, StorageSurveyRequest } from '@systole/api';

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

interface TaskInputs {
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
  readonly 'postgresql-read-login': Pick<PairMember, 'parameters'>;
  readonly 'postgresql-check-restart': Pick<PairMember, 'parameters'>;
  readonly 'postgresql-prepare-primary': PrimarySetup;
  readonly 'postgresql-restore-primary': PrimarySetup;
  readonly 'postgresql-prepare-standby': StandbySetup;
  readonly 'postgresql-restore-standby': StandbySetup;
  readonly 'postgresql-stop': ServerSetup;
  readonly 'postgresql-await-tls': PairMember;
  readonly 'postgresql-require-tls': PairMember;
  readonly 'postgresql-new-password': PairMember;
  readonly 'postgresql-fetch-password': PairMember;
}

/** Every task can be repeated, also after it was interrupted. */
export type Task = {
  readonly [Name in keyof TaskInputs]: { readonly name: Name; readonly input: TaskInputs[Name] };
}[keyof TaskInputs];

export type VolumeTask = Extract<Task, { readonly name: `volume-${string}` }>;

export const isVolumeTask = (task: Task): task is VolumeTask => task.name.startsWith('volume-');
