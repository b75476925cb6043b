/** What the models of database servers have in common. Their state is plain data, so that a search can copy it. */
import type { Driver, Receipts, Steps } from '@systole/ra/replication/member';
import type { Receipt } from '@systole/ra/replication/receipt';
import type { Guarantee } from '@systole/ra/replication/record';
import type { Gate } from '@systole/ra/replication/standbys';

/** A write, and with it all the writes before it. */
export interface Entry {
  /** 0 for a marker that no client has written. */
  readonly id: number;
  readonly lineage: string;
  readonly length: number;
  readonly previous: Entry | undefined;
}

export type Log = Entry | undefined;

export const lengthOf = (log: Log): number => log?.length ?? 0;

export function prefixOf(log: Log, length: number): Log {
  let entry = log;
  while (entry !== undefined && entry.length > length) entry = entry.previous;
  return entry;
}

export function contains(log: Log, other: Log): boolean {
  const entry = prefixOf(log, lengthOf(other));
  return entry?.id === other?.id && entry?.lineage === other?.lineage;
}

export const appended = (log: Log, id: number, lineage: string): Entry => ({
  id,
  lineage,
  length: lengthOf(log) + 1,
  previous: log,
});

export interface ServerProcess {
  isPrimary: boolean;
  lineage: string;
  offset: number;
  /** The lineage before the promotion, and the first offset that does not belong to it. */
  former: { readonly previous: string; readonly previousEnd: number };
  upstream: string | undefined;
  isLinked: boolean;
  hasBacklog: boolean;
  gate: Gate;
  pausedUntil: number;
  /** What each connected standby has confirmed, and when. */
  replicas: Readonly<Record<string, { readonly offset: number; readonly at: number }>>;
  /** The writes whose clients are waiting. */
  waiting: readonly Entry[];
}

export interface ModelServer {
  readonly node: string;
  log: Log;
  /** The position beside an append-only file, and that file's length then. */
  stored:
    | { readonly lineage: string; readonly offset: number; readonly keys: number; readonly length: number }
    | undefined;
  /** The data sets that it keeps until an operator deletes them. */
  kept: readonly Log[];
  receipt: Receipt | undefined;
  process: ServerProcess | undefined;
}

export const blankServer = (node: string): ModelServer => ({
  node,
  log: undefined,
  stored: undefined,
  kept: [],
  receipt: undefined,
  process: undefined,
});

export const receiptsOf = (server: ModelServer): Receipts => ({
  read: () => server.receipt,
  *write(receipt) {
    yield* [];
    server.receipt = receipt;
  },
});

export const newProcess = (lineage: string, offset: number): ServerProcess => ({
  isPrimary: false,
  lineage,
  offset,
  former: { previous: '', previousEnd: 0 },
  upstream: undefined,
  isLinked: false,
  hasBacklog: false,
  gate: { admitted: [], required: 0 },
  pausedUntil: -Infinity,
  replicas: {},
  waiting: [],
});

export interface ModelHost {
  readonly now: () => number;
  readonly newLineage: () => string;
  /** Precedes every command to the server, and throws if that does not respond. */
  readonly command: (isChange: boolean) => Steps;
  /** Another node's server, if it responds. */
  readonly peer: (node: string) => ModelServer | undefined;
}

type Clock = Pick<ModelHost, 'now' | 'newLineage'>;

export interface ServerModel {
  readonly guarantee: Guarantee;
  readonly start: (server: ModelServer, host: Clock) => void;
  /** Returns false if the server refuses the write. Otherwise, its client waits. */
  readonly write: (server: ModelServer, id: number, host: Clock) => boolean;
  /** Returns the writes that the server now acknowledges. */
  readonly acknowledge: (server: ModelServer) => readonly Entry[];
  /** Connects a standby if it can, sends it at most `limit` writes, and receives its confirmation. */
  readonly replicate: (primary: ModelServer, standby: ModelServer, limit: number, host: Clock) => void;
  readonly driver: (server: ModelServer, host: ModelHost) => Driver;
}

export function disconnect(primary: ModelServer | undefined, standby: ModelServer): void {
  if (standby.process !== undefined) standby.process.isLinked = false;
  if (primary?.process === undefined) return;
  const { [standby.node]: _gone, ...others } = primary.process.replicas;
  primary.process.replicas = others;
}

export function confirm(primary: ServerProcess, { node, process }: ModelServer, at: number): void {
  primary.replicas = { ...primary.replicas, [node]: { offset: process?.offset ?? 0, at } };
}

/** The running server, once a command has reached it. */
export function* reach(server: ModelServer, host: ModelHost, isChange = true): Steps<ServerProcess> {
  yield* host.command(isChange);
  if (server.process === undefined) throw new Error('the server is not running');
  return server.process;
}

export function redirect(
  server: ModelServer,
  host: ModelHost,
  process: ServerProcess,
  upstream: string | undefined,
): void {
  disconnect(process.upstream === undefined ? undefined : host.peer(process.upstream), server);
  Object.assign(process, { isPrimary: false, upstream, replicas: {}, waiting: [] });
}

/** The methods that are the same for both models. */
export const commonDriver = (
  server: ModelServer,
  host: ModelHost,
): Omit<Driver, 'guarantee' | 'position' | 'checkpoint' | 'promote' | 'setGate' | 'compare' | 'follow'> => ({
  *observe() {
    const { isPrimary, upstream, isLinked, lineage, offset, replicas } = yield* reach(server, host, false);
    return {
      isPrimary,
      isLoading: false,
      isCopying: false,
      cannotSave: false,
      upstream,
      link: isLinked ? 'up' : 'down',
      lineage,
      offset,
      replicas: Object.entries(replicas).map(([node, one]) => ({
        node,
        offset: one.offset,
        silentMs: host.now() - one.at,
      })),
    };
  },
  *detach() {
    redirect(server, host, yield* reach(server, host), undefined);
  },
  *pauseWrites(limitMs) {
    (yield* reach(server, host)).pausedUntil = host.now() + limitMs;
  },
  *resumeWrites() {
    (yield* reach(server, host)).pausedUntil = -Infinity;
  },
  *offsetOf(node) {
    const { lineage } = yield* reach(server, host, false);
    const other = host.peer(node)?.process;
    return other?.lineage === lineage ? other.offset : undefined;
  },
  *keep(kind) {
    yield* reach(server, host);
    if (kind === 'dataset') server.kept = [...server.kept, server.log];
    return undefined;
  },
  *explain(problem) {
    yield* reach(server, host, false);
    return `the ${problem} has failed`;
  },
});
