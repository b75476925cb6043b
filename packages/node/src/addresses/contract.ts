/** What a node and its host exchange about floating addresses. The host knows their parameters, and sends the packets. */
import type { AddressAction } from './address-guard.ts';
import type { Connection } from './connection-list.ts';
import type { AddressClaim } from './other-hosts.ts';

export interface GuardedAddress {
  readonly resource: string;
  /** False on an interface without ARP, such as `lo`, and with `check_duplicates=never`. */
  readonly canProbe: boolean;
  readonly hasLink: boolean;
  /** The router on the address's interface, as `ADDRESS%INTERFACE`. */
  readonly gateway?: string;
}

/** The connections of an address on this node. It is sent for the first scan, for each change, and after the watch has ended. */
export interface ConnectionsObserved {
  readonly type: 'connectionsObserved';
  readonly resource: string;
  readonly open: readonly Connection[];
}

export type ConnectionEffect =
  /** Requests `connectionsObserved` for these resources only, with at most `limit` connections each. */
  | { readonly type: 'watchConnections'; readonly resources: readonly string[]; readonly limit: number }
  /** Makes the clients of these connections send a packet. */
  | { readonly type: 'tickleConnections'; readonly resource: string; readonly connections: readonly Connection[] };

export type AddressInput =
  /** The managed addresses that run on one node at a time. Replaces the previous list. */
  | { readonly type: 'addresses'; readonly addresses: readonly GuardedAddress[] }
  | { readonly type: 'addressClaimed'; readonly resource: string; readonly claim: AddressClaim }
  /** The health check of a `checkService` has passed. */
  | { readonly type: 'addressServed'; readonly resource: string }
  /** `ip` for the reply to a ping, and `link` for one to ARP or neighbor discovery. */
  | { readonly type: 'gatewayAnswered'; readonly gateway: string; readonly layer: 'ip' | 'link' };

export type AddressEffect =
  /** Requests `addressClaimed` for these resources only. Unless it is urgent, a claim may be a second late. */
  | { readonly type: 'watchAddresses'; readonly resources: readonly string[]; readonly isUrgent: boolean }
  | {
      readonly type: 'addressAction';
      readonly resource: string;
      readonly action: Exclude<AddressAction, { kind: 'checkService' }>;
    }
  /** Runs a `health-check` attribute against the address, if that check can run on another node. */
  | { readonly type: 'checkService'; readonly resource: string; readonly port: number; readonly check: string }
  | { readonly type: 'pingGateway'; readonly gateway: string; readonly withArp: boolean };
