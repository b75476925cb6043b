/** The state of one connection that this member holds, or is trying to establish, to a remote or guest node. */
import type { RemoteAddress } from '@systole/cib';
import type { RemoteOrder, RemoteTerm } from '@systole/crm';
import type { Instant } from '@systole/kernel';
import { UnconfirmedOrders } from './unconfirmed-orders.ts';

export interface Hold {
  readonly node: string;
  readonly term: RemoteTerm;
  /** Of a guest: when its start has failed. */
  readonly giveUpAt: Instant | undefined;
  address: RemoteAddress;
  /** Of a replica: the resource that runs its container. */
  readonly container: string | undefined;
  /** What the local resource manager waits for. */
  request: string | undefined;
  /** The connection comes from another member, by a migration. */
  readonly isArriving: boolean;
  readonly since: Instant;
  link: number | undefined;
  phase: 'dialling' | 'greeting' | 'held' | 'waiting';
  dialledAt: Instant;
  /** While `waiting`: when to dial again. */
  dialAt: Instant;
  /** Since when nothing has worked; absent while it does. */
  failingSince: Instant | undefined;
  heardAt: Instant;
  pingedAt: Instant;
  /** Of the executor that was welcome first. */
  incarnation: number | undefined;
  /** Of a guest: its monitor has been brought forward. */
  isToldLost: boolean;
  /** Of a guest: its monitor has failed, and the link is still down. */
  hasFailed: boolean;
  /** Since when the cluster knows of another holder, or of none. */
  strangeSince: Instant | undefined;
  unsent: readonly RemoteOrder[];
  /** Operations that were sent and have no result, by id, with their resources. */
  readonly sent: Map<string, string>;
  readonly unconfirmed: UnconfirmedOrders;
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
  failingSince: now,
  heardAt: now,
  pingedAt: now,
  incarnation: undefined,
  isToldLost: false,
  hasFailed: false,
  strangeSince: undefined,
  unsent: [],
  sent: new Map(),
  unconfirmed: new UnconfirmedOrders(),
  problem: 'it does not answer',
});

export const isGuest = ({ giveUpAt }: Hold): boolean => giveUpAt !== undefined;
