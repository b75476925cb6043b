/**
 * What the replication core needs from a node: its database server, the cluster, and a little state. The core performs no I/O itself, so
 * the agents and the simulator run the same code.
 */
import type { Copies, CopiesRequest, CopyRecord } from './copy-record.ts';
import type { Receipt } from './receipt.ts';
import type { Announcement, Guarantee, Position, ReplicationRecord } from './record.ts';
import type { Kept, Relation } from './rejoin.ts';
import type { Gate, Replica } from './standbys.ts';

/** Each yielded function starts something, and calls `resume` when that is complete. The steps may be abandoned at any point. */
export type Steps<Result = void> = Generator<(resume: () => void) => void, Result, void>;

export interface Server {
  readonly isPrimary: boolean;
  readonly isLoading: boolean;
  /** It is loading only because it still applies what it has received, so its position is already final. */
  readonly isApplying?: boolean;
  /** It is receiving a full copy. */
  readonly isCopying: boolean;
  readonly cannotSave: boolean;
  /** The node that it is configured to replicate from. */
  readonly upstream: string | undefined;
  /** A `silent` link is established, but has not even carried a heartbeat for too long. */
  readonly link: 'up' | 'silent' | 'down';
  readonly lineage: string;
  /** What it has written or received. */
  readonly offset: number;
  readonly replicas: readonly Replica[];
  /** How far a standby is behind in applying what it has received, in seconds. */
  readonly backlogS?: number;
  /** `Gate.required` as a synchronous primary enforces it now. An operator may have changed it. */
  readonly required?: number;
}

export interface Comparison {
  readonly relation: Relation;
  /** The primary's offset, or 0. */
  readonly offset: number;
  /** Why the relation is unknown, if the operator must act. */
  readonly cause?: string;
  /** The primary has lost something that this server may still have. */
  readonly mayBeSoleCopy?: boolean;
}

export interface Provenance {
  readonly record: ReplicationRecord;
  readonly isMember: boolean;
  /** Whether the server still has every write that a primary relies on it for. A restart leaves that in doubt. */
  readonly isSynchronized: boolean;
}

/** One database's mechanics. A server always starts read-only and detached. A method throws if the server fails to obey. */
export interface Driver {
  readonly guarantee: Guarantee;
  /** The other methods refer to the latest observation. */
  observe(): Steps<Server>;
  position(provenance: Provenance): Steps<Position>;
  /** Stores whatever `position` needs after a restart. */
  checkpoint(isDurable: boolean): Steps;
  /**
   * Makes the server read-only, and stops its replication. No write that is still waiting may succeed.
   * It keeps what it has received, and is loading until it has applied that. A repeated call waits a few seconds for it.
   */
  detach(): Steps;
  /** Syncs its data if it is synchronous, begins a new lineage, and accepts writes. */
  promote(): Steps;
  /** Holds back writes for at most this time. */
  pauseWrites(limitMs: number): Steps;
  resumeWrites(): Steps;
  /** Returns false if the server refuses the setting. Afterwards, a standby that is not admitted can acknowledge nothing. */
  setGate(gate: Gate): Steps<boolean>;
  /** The offset of another server in this one's lineage, if it responds quickly. */
  offsetOf(node: string): Steps<number | undefined>;
  compare(primary: string, provenance: Provenance): Steps<Comparison>;
  /** Preserves the data. Returns the reason if it cannot. */
  keep(kind: Kept, primary: string): Steps<string | undefined>;
  follow(primary: string, rebuild: boolean): Steps;
  /** Makes the next `follow` take a full copy, for a server that would otherwise decide that by itself. */
  disownHistory?(): Steps;
  /** For the operator: why the server cannot save its data, or cannot replicate. */
  explain(problem: 'save' | 'link', primary: string): Steps<string>;
}

export interface View {
  /** The record as the cluster stores it, with the operator's requests. */
  readonly stored: CopyRecord;
  readonly record: ReplicationRecord;
  readonly announcements: ReadonlyMap<string, Announcement>;
  /** Each standby's replication state, as the status shows it. */
  readonly reports: ReadonlyMap<string, string>;
}

/** A read throws if it fails. A write returns false, and may still take effect. Writes take effect in order. */
export interface Cluster {
  read(): Steps<View>;
  /** Reads the record of current copies, or replaces it. Undefined if the cluster has not answered or confirmed that. */
  copies(replace?: CopiesRequest['replace']): Steps<Copies | undefined>;
  announce(announcement: Announcement | undefined): Steps<boolean>;
  /** Sets this node's promotion score. */
  setScore(score: number | undefined): Steps<boolean>;
  report(state: string | undefined): Steps<boolean>;
}

/** Small values that last as long as the server's process. */
export interface Marks {
  get(name: string): string | undefined;
  has(name: string): boolean;
  set(name: string, value: string): unknown;
  delete(name: string): unknown;
  keys(): Iterable<string>;
}

/** The node's receipt outlasts the server's process and the machine's boot. A write never fails, but may not reach the disk. */
export interface Receipts {
  read(): Receipt | undefined;
  write(receipt: Receipt): Steps;
}

export interface Member {
  readonly self: string;
  /** The ID of the primitive. */
  readonly resource: string;
  readonly maxLagMs: number;
  /** Whether a synchronous primary must not continue alone. Its standbys then sync each write before they confirm it. */
  readonly isStrict: boolean;
  /** Whether the primary refuses writes while it has no standby, whatever the guarantee. */
  readonly needsStandby: boolean;
  /** The operation's meta attributes, with the lists of a notification. */
  readonly meta: Readonly<Record<string, string>>;
  readonly driver: Driver;
  readonly cluster: Cluster;
  readonly marks: Marks;
  readonly receipts: Receipts;
  /** A monotonic time in milliseconds. */
  readonly now: () => number;
  /** Unix time in milliseconds. It is only shown to the operator. */
  readonly wallClock: () => number;
  readonly sleep: (ms: number) => Steps;
  readonly log: (line: string) => void;
}

export const scores = { primary: 1000, standby: 100, never: -Infinity } as const;

export const wordsOf = (text: string | undefined): readonly string[] => text?.match(/\S+/gu) ?? [];

/** The other nodes whose servers have the current data. */
export const standbysInSync = ({ self }: Pick<Member, 'self'>, { reports }: View): readonly string[] =>
  [...reports].filter(([node, state]) => node !== self && state.startsWith('in-sync')).map(([node]) => node);

export const otherPrimary = ({ self }: Pick<Member, 'self'>, { announcements }: View): string | undefined =>
  announcements.entries().find(([node, one]) => node !== self && one === 'primary')?.[0];

/** Sends a report only if it has changed. */
export function* report({ self, cluster }: Member, { reports }: View, state: string | undefined): Steps {
  if (reports.get(self) !== state) yield* cluster.report(state);
}
