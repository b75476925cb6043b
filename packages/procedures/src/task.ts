/** Work on one machine's own files and services, outside the cluster's control. `cli/src/task.ts` implements the tasks. */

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

interface TaskInputs {
  readonly 'postgresql-read-login': Pick<PairMember, 'parameters'>;
  readonly 'postgresql-check-restart': Pick<PairMember, 'parameters'>;
  readonly 'postgresql-prepare-primary': PrimarySetup;
  readonly 'postgresql-restore-primary': PrimarySetup;
  readonly 'postgresql-prepare-standby': StandbySetup;
  readonly 'postgresql-restore-standby': StandbySetup;
  readonly 'postgresql-stop': ServerSetup;
  readonly 'postgresql-new-password': PairMember;
  readonly 'postgresql-fetch-password': PairMember;
}

/** Every task can be repeated, also after it was interrupted. */
export type Task = {
  readonly [Name in keyof TaskInputs]: { readonly name: Name; readonly input: TaskInputs[Name] };
}[keyof TaskInputs];
