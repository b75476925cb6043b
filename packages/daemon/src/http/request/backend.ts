/** The daemon as the routes see it. It is an interface, so that routes can be tested without sockets or a cluster. */
import type { IncomingMessage } from 'node:http';
import type {
  ActionProgress,
  ConsoleAccess,
  ConsoleRequest,
  MetricsAccess,
  MetricsRequest,
  NewVersion,
  NewVersionRequest,
  NodeConsole,
  RemoteKey,
  Revocation,
} from '@systole/api';
import type { Answer } from '@systole/crm';
import type { Answers } from '../../host/answers/answers.ts';
import type { ServiceCommand } from '@systole/services/planning/command';
import type { ServicePlan } from '@systole/services/planning/plan';
import type { NodeRequest } from '@systole/node';
import type { RecordEvent } from '../../host/storage/event-log.ts';
import type { SignIn } from '../sessions/sign-in.ts';
import type { EventSource } from '@systole/status/change-times';
import type { SharedStatus } from '@systole/status/shared-status';
import type { StatusSources } from '@systole/status/status-sources';

/** The caller's identity according to the kernel (`docs/design/decisions/0006-caller-identity.md`). */
export interface Caller {
  readonly user: string;
  readonly groups: readonly string[];
  /** True for root, the daemon's user and the cluster user, to whom ACLs do not apply. */
  readonly isPrivileged: boolean;
}

/** What a `service` command has to say when its procedure or job has started, or when it has ended. */
export interface CommandReport extends Pick<ServicePlan, 'action' | 'differences' | 'steps' | 'digests'> {
  readonly text: string;
  readonly remarks: readonly string[];
  readonly runId?: string;
}

export type CommandAnswer = { readonly ok: true; readonly value: CommandReport } | Extract<Answer, { ok: false }>;

/** Without a procedure or job, both are the same answer. */
export interface RunningCommand {
  /** When its procedure or job has started. */
  readonly started: CommandAnswer;
  readonly ended: Promise<CommandAnswer>;
}

export interface Backend extends StatusSources {
  /** Runs explanations, plans and history queries in a separate process. */
  readonly answers: Pick<Answers, 'ask' | 'askHistory' | 'askTool' | 'plan' | 'tryRequest'>;
  /** Stores a new version of a service's files or release. @throws SystoleError with the reason for a refusal. */
  readonly createVersion: (request: NewVersionRequest) => Promise<NewVersion>;
  /** Reads the file of the backup key again. @throws SystoleError if it is invalid. */
  readonly reloadBackupKey: () => Promise<{ readonly revision?: number }>;
  /** Executes a `service` command for the API or the console. */
  readonly services: {
    readonly run: (
      command: ServiceCommand,
      caller: Caller,
      onProgress?: (progress: ActionProgress) => void,
    ) => Promise<RunningCommand>;
  };
  /** The status cache that all clients share. */
  readonly status: SharedStatus;
  readonly request: (request: NodeRequest) => Promise<Answer>;
  readonly events: EventSource;
  /** Calls `listener` after every turn of the daemon. Returns a function that unsubscribes. */
  readonly afterTurn: (listener: () => void) => () => void;
  readonly shutDown: () => void;
  /** Identifies the sender of a request. `claimed` is the name that the client supplies. */
  readonly identify: (incoming: IncomingMessage | undefined, claimed: string) => Promise<Caller>;
  /** Writes an entry to the log and the event history. */
  readonly record: RecordEvent;
  /** The contents of a remote node's key file. */
  readonly remoteKey: (node: string) => RemoteKey;
  readonly metrics: () => Promise<string>;
  /** Authenticates console users. */
  readonly signIn: SignIn;
  readonly sessions: {
    /**
     * Revokes sessions, and resolves once that is on this node's disk. `after` is taken from the session token being
     * revoked.
     */
    readonly revoke: (what: Omit<Revocation, 'at'>, after?: number) => Promise<void>;
    /** Sends the revocations to the other members, and returns the nodes that have all of them. */
    readonly spread: () => Promise<readonly string[]>;
  };
  /** This daemon's metrics plus the cluster-wide ones, as served on the monitoring port. */
  readonly clusterMetrics: () => Promise<string>;
  /** Enables and disables the console and the monitoring port. @throws SystoleError with the reason for a failure. */
  readonly network: {
    readonly enableMetrics: (request: MetricsRequest) => Promise<MetricsAccess>;
    readonly disableMetrics: () => Promise<void>;
    readonly enableConsole: (request: ConsoleRequest) => Promise<ConsoleAccess>;
    readonly disableConsole: () => Promise<void>;
    readonly consoleAccess: () => Promise<ConsoleAccess>;
    /** The consoles of all nodes, starting with this one. */
    readonly consoles: () => readonly NodeConsole[];
  };
  /** Writes the flight recorder to a file and returns its path. */
  readonly recordMessaging: () => Promise<string>;
}
