/** What the `service` commands need to know about each member, and the steps that they run there outside the cluster's control. */
import { Type } from 'typebox';
import { type DatabaseSurveyRequest, databaseSurveySchema } from './database-survey.ts';
import { type PostgresqlSurveyRequest, postgresqlSurveySchema } from './postgresql-survey.ts';
import { type StorageSurvey, type StorageSurveyRequest, storageSurveySchema } from './storage-survey.ts';
import { strictObject } from './strict-object.ts';

/**
 * `stop` ends a copy that was running before the service was added. If the service cannot be added, `restore` starts that
 * copy again, and `reset` clears what the attempt has left on another node. `disable` keeps a unit from starting at boot,
 * and `enable` undoes that.
 */
export type ServiceAction = 'stop' | 'restore' | 'reset' | 'disable' | 'enable';

export interface ServiceSurveyRequest {
  readonly name: string;
  readonly unit?: string;
  /** Each run of a job starts the unit. */
  readonly isJob?: boolean;
  readonly command?: string;
  readonly user?: string;
  readonly directory?: string;
  /** Assignments in shell syntax. Only those that set `PATH` have an effect. */
  readonly environment?: string;
  readonly environmentFile?: string;
  /** The directory of a Compose project. */
  readonly compose?: string;
  readonly engine?: 'docker' | 'podman';
  /** An IP address that no host should have yet. */
  readonly address?: string;
  /** A health check URL to request once. */
  readonly url?: string;
  /** TCP ports to connect to once. */
  readonly connect?: readonly { readonly host: string; readonly port: number }[];
  /** Directories and disks to inspect. */
  readonly storage?: StorageSurveyRequest;
  readonly postgresql?: PostgresqlSurveyRequest;
  readonly database?: DatabaseSurveyRequest;
  /** A TCP port on which to accept connections for a few seconds, to test a firewall. Zero closes it again. */
  readonly listen?: number;
  /** Also reports the `installation`, which takes longer. */
  readonly isFull?: boolean;
  readonly orders?: readonly { readonly node: string; readonly action: ServiceAction }[];
}

const text = Type.Optional(Type.String({ minLength: 1, maxLength: 4096 }));
const order = strictObject({
  node: Type.String({ maxLength: 255 }),
  action: Type.Enum(['stop', 'restore', 'reset', 'disable', 'enable']),
});

const endpoint = strictObject({
  host: Type.String({ minLength: 1, maxLength: 255 }),
  port: Type.Integer({ minimum: 1, maximum: 65_535 }),
});

export const serviceSurveySchema = strictObject({
  name: Type.String({ pattern: '^[^/\\s]{1,200}$' }),
  unit: Type.Optional(Type.String({ pattern: '^[\\w:.\\\\@-]{1,255}$' })),
  command: text,
  user: text,
  directory: text,
  environment: text,
  environmentFile: text,
  compose: text,
  engine: Type.Optional(Type.Enum(['docker', 'podman'])),
  address: text,
  url: text,
  connect: Type.Optional(Type.Array(endpoint, { maxItems: 64 })),
  storage: Type.Optional(storageSurveySchema),
  postgresql: Type.Optional(postgresqlSurveySchema),
  database: Type.Optional(databaseSurveySchema),
  listen: Type.Optional(Type.Integer({ minimum: 0, maximum: 65_535 })),
  isJob: Type.Optional(Type.Boolean()),
  isFull: Type.Optional(Type.Boolean()),
  orders: Type.Optional(Type.Array(order, { maxItems: 64 })),
});

export interface ServiceSurvey {
  /** An ordered action is still in progress. */
  readonly isBusy: boolean;
  /** Why the last ordered action has failed. */
  readonly actionProblem?: string;
  /** Listening TCP sockets. */
  readonly listeners: readonly ServiceListener[];
  /** Why the request to `url` has failed. */
  readonly checkProblem?: string;
  /** The results of `connect`. */
  readonly connections?: readonly { readonly host: string; readonly port: number; readonly isOpen: boolean }[];
  readonly installation?: Installation;
  /** A full survey is still in progress, and this reply says nothing else. Repeat the request. */
  readonly isInspecting?: true;
  /** Absent while the inspection is in progress. */
  readonly storage?: StorageSurvey;
  /** The answer to the question about PostgreSQL. Absent while the inspection is in progress. */
  readonly postgresql?: object;
  /** The same for Redis or MariaDB. */
  readonly database?: object;
  /** With `storage`: the other members' addresses on the first link, by name. */
  readonly peers?: Readonly<Record<string, string>>;
  /** With `unit` and `isFull`, for each offline member that this node has seen leave: whether it ran the unit then, or could start it by itself. */
  readonly absentUsers?: Readonly<Record<string, boolean>>;
}

export interface ServiceListener {
  /** As `ss` prints it, such as `*`, `0.0.0.0` or `[::1]`. */
  readonly address: string;
  readonly port: number;
  readonly process?: string;
  /** It belongs to the unit. */
  readonly isOwn?: true;
}

export interface Installation {
  /** Why the service cannot start on this node. */
  readonly problems: readonly string[];
  /** The path that each problem is about, if it is about a file. */
  readonly missingPaths?: Readonly<Record<string, string>>;
  readonly warnings: readonly string[];
  readonly isRunning: boolean;
  /** The unit is enabled, or the Compose project has containers. */
  readonly isSetUp: boolean;
  /** The unit's real name, which differs from the requested one for an alias. */
  readonly unitId?: string;
  /** The unit file is outside systemd's directories, which only have a symbolic link to it. */
  readonly isLinked?: true;
  /** The unit's own timeouts, unless they are infinite. */
  readonly startTimeoutMs?: number;
  readonly stopTimeoutMs?: number;
  /** The files that the command line names, and that exist. */
  readonly namedFiles: readonly string[];
  /** A digest of each file or directory that appears to be the service's configuration. */
  readonly configuration: Readonly<Record<string, string>>;
  /** A digest of each file and directory in `configuration`, without its children. */
  readonly configurationFiles?: Readonly<Record<string, string>>;
  /** The directories on this node's own disks in which the service keeps state. */
  readonly stateDirectories?: readonly string[];
  /** One of those directories has files. */
  readonly hasStoredData?: boolean;
  /** The mounts that contain its state, other than those of the operating system. `isShared` is set for a network or cluster file system. */
  readonly dataMounts?: readonly { readonly point: string; readonly isShared: boolean }[];
  /** Present if the unit is a timer that only starts one service at calendar times. `schedule` separates its events with `; `. */
  readonly calendarTimer?: { readonly service: string; readonly schedule: string };
  /** Its timers that have `Persistent=true`, with the service that each starts, and its calendar events. */
  readonly persistentTimers?: readonly {
    readonly timer: string;
    readonly service: string;
    readonly schedules: readonly string[];
  }[];
  readonly networks: readonly { readonly nic: string; readonly address: string; readonly prefix: number }[];
  /** The hardware address of another host that responds for `address`. */
  readonly addressOwner?: string;
}
