/** The record of which copies of a replicated database or volume are current. The cluster stores it, and the agents of all kinds maintain it. */

/**
 * `primary`: it has every acknowledged write, and was promoted last. `current`: it has them too. `outdated`: it may lack some. `held`: it may
 * have writes that the primary lacks, and is kept until an operator decides.
 */
export const copyStates = ['primary', 'current', 'outdated', 'held'] as const;
export type CopyState = (typeof copyStates)[number];

/** `promote`: the copy may be promoted even if it is outdated. `rejoin`: it is to be replaced with a new copy of the primary's data. */
export const copyRequests = ['promote', 'rejoin'] as const;
export type CopyRequest = (typeof copyRequests)[number];

export interface CopyRecord {
  /** By node. A node without an entry is not current. */
  readonly copies: Readonly<Record<string, CopyState>>;
  /** The operator's decisions, by node. The agent deletes each when it has acted on it. */
  readonly requests: Readonly<Record<string, CopyRequest>>;
  /** What else the agent needs to compare copies, such as a term. The values contain no white space. */
  readonly details: Readonly<Record<string, string>>;
}

/** Reads a record, or replaces it if it still equals `expected`. */
export interface CopiesRequest {
  /** The ID of a database's primitive, or `volume:NAME`. */
  readonly resource: string;
  readonly replace?: { readonly expected: CopyRecord; readonly record: CopyRecord };
}

export interface Copies {
  readonly record: CopyRecord;
  /**
   * The nodes that may be acting on another record. In a split brain of two nodes, both sides can write one, so a node is bound by this one
   * only while it is a member, or once it has been fenced or has shut down.
   */
  readonly unbound: readonly string[];
  /** Nothing was replaced, because another change came first. */
  readonly hasConflict?: true;
}

/** How often a writer tries after a conflict. Each conflict means that another change has succeeded, as when many databases fail over. */
export const replaceAttemptsMax = 20;

export const emptyCopyRecord: CopyRecord = { copies: {}, requests: {}, details: {} };

/** The nodes that have this state or request, sorted. */
export const nodesWith = <Value>(entries: Readonly<Record<string, Value>>, wanted: Value): readonly string[] =>
  Object.keys(entries)
    .filter((node) => entries[node] === wanted)
    .toSorted();

/** The nodes that have every acknowledged write. The last primary comes first. */
export const currentCopies = ({ copies }: CopyRecord): readonly string[] => [
  ...nodesWith(copies, 'primary'),
  ...nodesWith(copies, 'current'),
];

/** The inverse of `currentCopies`. */
export const statesOf = (current: readonly string[]): CopyRecord['copies'] =>
  Object.fromEntries(current.map((node, index) => [node, index === 0 ? 'primary' : 'current']));

/** The node that an operator has chosen, or else the last primary. */
export const lastPrimaryOf = ({ copies, requests }: CopyRecord): string | undefined =>
  nodesWith(requests, 'promote')[0] ?? nodesWith(copies, 'primary')[0];

/** For example: `n1 primary, n2 outdated, rejoin requested for n2`. */
export const describeCopies = ({ copies, requests }: CopyRecord): string =>
  [
    ...copyStates.flatMap((state) => nodesWith(copies, state).map((node) => `${node} ${state}`)),
    ...Object.entries(requests).map(([node, request]) => `${request} requested for ${node}`),
  ].join(', ') || 'none recorded';

const without = <Value>(entries: Readonly<Record<string, Value>>, node: string): Readonly<Record<string, Value>> =>
  Object.fromEntries(Object.entries(entries).filter(([one]) => one !== node));

export const withoutCopyRequest = (record: CopyRecord, node: string): CopyRecord => ({
  ...record,
  requests: without(record.requests, node),
});

export const withoutCopy = (record: CopyRecord, node: string): CopyRecord => ({
  ...withoutCopyRequest(record, node),
  copies: without(record.copies, node),
});

/** The new state ends any request for that node. */
export const withCopyState = (record: CopyRecord, node: string, state: CopyState): CopyRecord => ({
  ...withoutCopyRequest(record, node),
  copies: { ...record.copies, [node]: state },
});

export const withRejoin = (record: CopyRecord, node: string): CopyRecord => ({
  ...record,
  requests: { ...record.requests, [node]: 'rejoin' },
});

/** It cancels all earlier requests, which were made for another primary. */
export const withPromotion = (record: CopyRecord, node: string): CopyRecord => ({
  ...record,
  requests: { [node]: 'promote' },
});

/** The words of `ocf:systole:pgsql`, for which a request takes the place of the state. */
export const dataStatuses = {
  primary: 'LATEST',
  current: 'STREAMING|SYNC',
  outdated: 'DISCONNECT',
  held: 'HOLD',
  promote: 'FORCED',
  rejoin: 'REJOIN',
} as const satisfies Record<CopyState | CopyRequest, string>;

export const standingOf = ({ copies, requests }: CopyRecord, node: string): CopyState | CopyRequest | undefined =>
  Object.hasOwn(requests, node) ? requests[node] : Object.hasOwn(copies, node) ? copies[node] : undefined;
