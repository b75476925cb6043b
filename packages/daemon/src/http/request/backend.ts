/** What the routes need of the daemon, as an interface: so they are tested without sockets or a cluster. */
import type { IncomingMessage } from 'node:http';
import type {
  ConsoleAccess,
  ConsoleRequest,
  MetricsAccess,
  MetricsRequest,
  NodeConsole,
  RemoteKey,
  Revocation,
} from '@systole/api';
import type { Answer } from '@systole/crm';
import type { Answers } from '../../host/answers/answers.ts';
import type { NodeRequest } from '@systole/node';
import type { SignIn } from '../passes/sign-in.ts';
import type { EventSource } from '@systole/status/beginnings';
import type { SharedStatus } from '@systole/status/shared-status';
import type { StatusSources } from '@systole/status/status-sources';

/** Who asks, as the kernel says (`docs/design/decisions/0006-who-is-asking.md`). */
export interface Caller {
  readonly user: string;
  readonly groups: readonly string[];
  /** Root, the daemon's own user, the cluster's user: no permission binds them. */
  readonly isPrivileged: boolean;
  /** Why the caller is not known; he then has no rights while permissions are enforced. */
  readonly problem?: string;
}

export interface Backend extends StatusSources {
  /** Decides anew for *Why?* and for plans, aside. */
  readonly answers: Pick<Answers, 'ask' | 'askStory'>;
  /** One for all who ask. */
  readonly status: SharedStatus;
  readonly request: (request: NodeRequest) => Promise<Answer>;
  readonly events: EventSource;
  /** Called after every turn of the daemon. Returns how to stop that. */
  readonly afterTurn: (listener: () => void) => () => void;
  readonly shutDown: () => void;
  /** Who sends a request; `claimed` is the name that he gives himself. */
  readonly identify: (incoming: IncomingMessage | undefined, claimed: string) => Promise<Caller>;
  /** Tells the log and the events. */
  readonly record: (
    level: 'warn' | 'info',
    event: string,
    text: string,
    fields: Readonly<Record<string, unknown>>,
  ) => void;
  /** What belongs into the key file of a remote node. */
  readonly remoteKey: (node: string) => RemoteKey;
  readonly metrics: () => Promise<string>;
  /** Who may ask over the network. */
  readonly signIn: SignIn;
  readonly passes: {
    /** Fulfilled when it is on this node's disk. `after`: that of the pass that is meant. */
    readonly revoke: (what: Omit<Revocation, 'at'>, after?: number) => Promise<void>;
    /** Answers with the nodes that know of all revocations. */
    readonly spread: () => Promise<readonly string[]>;
  };
  /** The same with those of the cluster, as the network reads them. */
  readonly clusterMetrics: () => Promise<string>;
  /** Opens and closes this node to the network. @throws SystoleError saying why it cannot. */
  readonly network: {
    readonly enableMetrics: (request: MetricsRequest) => Promise<MetricsAccess>;
    readonly disableMetrics: () => Promise<void>;
    readonly enableConsole: (request: ConsoleRequest) => Promise<ConsoleAccess>;
    readonly disableConsole: () => Promise<void>;
    readonly consoleAccess: () => Promise<ConsoleAccess>;
    /** Of all nodes, this one first. */
    readonly consoles: () => readonly NodeConsole[];
  };
  /** Writes down what messaging did lately; answers with the file. */
  readonly recordMessaging: () => Promise<string>;
}
