/** The state of one connection that this member holds, or is trying to establish, to a remote or guest node. */
import type { RemoteAddress } from '@systole/cib';
import type { RemoteCommand, RemoteTerm } from '@systole/crm';
import type { Instant } from '@systole/kernel';
import { UnconfirmedCommands } from './unconfirmed-commands.ts';

export interface Hold {
  readonly node: string;
  readonly term: RemoteTerm;
  /** Set only for guests: the deadline for the first connection, after which the start fails. */
  readonly giveUpAt: Instant | undefined;
  address: RemoteAddress;
  /** For a bundle replica, the resource that runs its container. */
  readonly container: string | undefined;
  /** The id of the local resource manager's request that is waiting for this connection. */
  request: string | undefined;
  /** Whether the connection is migrating here from another member. */
  readonly isArriving: boolean;
  readonly since: Instant;
  link: number | undefined;
  phase: 'dialling' | 'greeting' | 'held' | 'waiting';
  dialledAt: Instant;
  /** Whether the machine has accepted the current link's TCP connection. */
  isAccepted: boolean;
  /** In the phase `waiting`, when to connect again. */
  dialAt: Instant;
  /** When the link stopped working. Undefined while it works. */
  failingSince: Instant | undefined;
  heardAt: Instant;
  /** On the host's clock, because the node does not excuse this member's stalls. */
  pingedAt: Instant;
  /** The executor's incarnation from its first `welcome`. Undefined until the first connection succeeds. */
  incarnation: number | undefined;
  /** For a guest, whether its monitor has been triggered early. */
  isMonitorTriggered: boolean;
  /** For a guest, whether its monitor has failed and the link is still down. */
  hasFailed: boolean;
  /** Since when the CIB has named another holder, or none. */
  unknownSince: Instant | undefined;
  unsent: readonly RemoteCommand[];
  /** The resource of each operation that was sent and has no result yet, by operation id. */
  readonly sent: Map<string, string>;
  readonly unconfirmed: UnconfirmedCommands;
  problem: string;
}

export type HoldRequest = Pick<Hold, 'node' | 'term' | 'giveUpAt' | 'address' | 'container' | 'request' | 'isArriving'>;

export const newHold = (asked: HoldRequest, now: Instant): Hold => ({
  ...asked,
  since: now,
  link: undefined,
  phase: 'waiting',
  dialAt: now,
  dialledAt: now,
  isAccepted: false,
  failingSince: now,
  heardAt: now,
  pingedAt: now,
  incarnation: undefined,
  isMonitorTriggered: false,
  hasFailed: false,
  unknownSince: undefined,
  unsent: [],
  sent: new Map(),
  unconfirmed: new UnconfirmedCommands(),
  problem: 'it does not answer',
});

export const isGuest = ({ giveUpAt }: Hold): boolean => giveUpAt !== undefined;
