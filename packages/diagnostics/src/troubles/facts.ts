/** What the status does not say of troubles: since when, by whom, and what could cure them. The daemon knows it. */
import type { Finding } from '@systole/api';
import type { AuthorOf } from './author.ts';

export interface TroubleFacts {
  /** How each absent node went. */
  readonly departures: ReadonlyMap<string, Departure>;
  /** Milliseconds since 1970; absent while there is quorum. */
  readonly quorumLostAt?: number;
  /** Nodes speak through Corosync, and it does not run on this one. */
  readonly isWithoutCorosync?: boolean;
  /** The certificate that this node shows to the network ends soon, or its successor cannot be used. */
  readonly certificateProblem?: string;
  /** When each resource that runs nowhere ended; milliseconds since 1970. */
  readonly endings: ReadonlyMap<string, number>;
  /** Who gave a setting the value that it has. */
  readonly authorOf: AuthorOf;
  /** Fence devices that can reach a node. */
  readonly devicesFor: (node: string) => readonly string[];
  /** Constraints that `resource move` and `resource ban` have left. */
  readonly leftovers: readonly Leftover[];
  /** The errors that admission control finds in the current configuration. */
  readonly violations?: readonly Finding[];
  /** Present if the CIB is close to its size limit, or above it. */
  readonly cibSize?: Finding;
  /** Links to peers that are there, and do not carry. */
  readonly downLinks: readonly { readonly link: number; readonly peer: string }[];
  /** Clocks of members, by how much they are ahead of this node's. */
  readonly clocks: readonly { readonly peer: string; readonly aheadMs: number }[];
}

export interface Departure {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly text: string;
  /** It was lost, and nothing has proved since that it is off. */
  readonly isLost?: true;
}

export interface Leftover {
  readonly id: string;
  readonly resource: string;
  readonly node?: string;
  readonly isBan: boolean;
}

/** Of a status without a daemon that tells more. */
export const noFacts: TroubleFacts = {
  departures: new Map(),
  endings: new Map(),
  authorOf: () => undefined,
  devicesFor: () => [],
  leftovers: [],
  downLinks: [],
  clocks: [],
};
