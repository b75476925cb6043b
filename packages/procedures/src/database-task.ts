/** The inputs and results of the tasks of `redis setup` and `mariadb setup`. */
import type { DatabaseSurveyRequest } from '@systole/api';
import type { Preparation } from './preparation-task.ts';

export type DatabaseKind = DatabaseSurveyRequest['kind'];

/** One node's server, described by its primitive. */
export type DatabaseServer = Pick<DatabaseSurveyRequest, 'kind' | 'resource' | 'parameters'>;

export interface Verdict {
  /** Each says what is wrong and how to fix it. */
  readonly problems: readonly string[];
  /** Problems that `--force` accepts. */
  readonly risks: readonly string[];
  readonly warnings: readonly string[];
}

/** The state of a server before its setup, which a rollback restores. It is stored in the CIB, so it has no secrets. */
interface StandAlone {
  readonly isRunning: boolean;
  /** As `systemctl is-enabled` reports it. Absent without systemd. */
  readonly unitState?: string;
  /** The unit's aliases and sockets that are not masked. */
  readonly companions?: readonly string[];
  readonly hasCredentials: boolean;
}

export interface DatabaseFacts {
  /** The parameters of the primitive that describe this installation. */
  readonly parameters: Readonly<Record<string, string>>;
  /** The product and its release series, such as `Redis 7.0`. */
  readonly release: string;
  /** Settings that must be the same on all nodes, because the primary's would make a standby use files that were not inspected. */
  readonly paths?: Readonly<Record<string, string>>;
  /** What it has that a new server would not. */
  readonly contents: readonly string[];
  readonly bytes: number;
  readonly freeBytes: number;
  /** `isRunning` is also true if the cluster runs the server. */
  readonly before: StandAlone;
  /** Equal on the nodes that have the same credentials. */
  readonly fingerprint?: string;
  /** What keeps it from being any server of the database. */
  readonly problems: readonly string[];
  /** What else applies if its data and its settings become the database's. */
  readonly asPrimary: Verdict;
}

export interface DatabaseAnswer {
  /** Absent if the server is not installed. */
  readonly server?: DatabaseFacts;
  /** The only answer to a rehearsal: the step that has failed, and why. */
  readonly rehearsalFailure?: string;
}

export interface ServerHandover extends DatabaseServer {
  readonly before: StandAlone;
  /** The node from which it gets the credentials and the settings. Without one, it is the primary, and creates them. */
  readonly source?: string;
  /** The survey has found no data, and the setup fails if there is some now. */
  readonly mustBeEmpty: boolean;
}

export interface DatabaseTaskInputs {
  readonly 'database-survey': DatabaseSurveyRequest;
  readonly 'database-read-login': Pick<Preparation, 'kind' | 'resource' | 'parameters'>;
  readonly 'database-prepare': Preparation;
  /** Prepares a stand-alone server, and stops it. */
  readonly 'database-hand-over': ServerHandover;
  readonly 'database-restore': ServerHandover;
}
