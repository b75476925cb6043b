/** What a node and its host exchange about floating addresses. The host knows their parameters, and sends the packets. */
import type { AddressAction, AddressClaim } from './address-guard.ts';

export interface GuardedAddress {
  readonly resource: string;
  /** False on an interface without ARP, such as `lo`, and with `check_duplicates=never`. */
  readonly canProbe: boolean;
  readonly hasLink: boolean;
}

export type AddressInput =
  /** The managed addresses that run on one node at a time. Replaces the previous list. */
  | { readonly type: 'addresses'; readonly addresses: readonly GuardedAddress[] }
  | ({ readonly type: 'addressClaimed'; readonly resource: string } & AddressClaim);

export type AddressEffect =
  /** Requests `addressClaimed` for these resources only. Unless it is urgent, a claim may be a second late. */
  | { readonly type: 'watchAddresses'; readonly resources: readonly string[]; readonly isUrgent: boolean }
  | { readonly type: 'addressAction'; readonly resource: string; readonly action: AddressAction };
