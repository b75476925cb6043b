/** The node attribute `replication-PRIMITIVE`, in which a promotable agent reports a replica: `STATE[ lag=NUMBER(s|B)][: CAUSE[ [code=CODES]]]`. */
import { printable, splitCodes } from '@systole/kernel';
import type { Status } from './status.ts';
import type { Verification } from './volume-verification.ts';

export const replicationStates = ['in-sync', 'asynchronous', 'catching-up', 'broken', 'invalid', 'unknown'] as const;

export interface Replication {
  /**
   * Only an `in-sync` replica may be promoted. `asynchronous`: it is working, and its primary brings it in sync before a switchover to it.
   * `invalid`: the agent's report is malformed, and `cause` quotes it. `unknown`: it was in
   * sync, but is no longer monitored.
   */
  readonly state: (typeof replicationStates)[number];
  readonly lagSeconds?: number;
  readonly lagBytes?: number;
  /** For a standby of a bundled database agent: whether it could take over now, and serve clients. */
  readonly isPromotable?: boolean;
  /** It does not count as promotable, because it is behind or unreachable, but a failover promotes it if there is no other. */
  readonly isLastResort?: true;
  /** The client probes cannot connect to it. */
  readonly isUnreachable?: true;
  readonly cause?: string;
  /** Identify the cause for programs, if the agent reports them. */
  readonly codes?: readonly string[];
  /** For a copy of a replicated volume: its service, the node that has the other copy, and which is current if only one is. */
  readonly volume?: {
    readonly service: string;
    readonly peer: string;
    readonly soleCopy?: 'self' | 'peer';
    /** With `soleCopy`: when both copies were last in sync, in milliseconds since 1970. */
    readonly soleSince?: number;
    /** The last complete comparison of the two copies. */
    readonly verified?: Verification;
  };
}

export const replicationAttribute = (primitive: string): string => `replication-${primitive}`;

/** A cause appears in single lines of the status and of alerts. */
const causeLengthMax = 300;

const syntax = /^(in-sync|asynchronous|catching-up|broken)(?: lag=(\d{1,20}(?:\.\d+)?)([sB]))?(?::(.*))?$/su;

/** Undefined if the agent reports nothing. */
export function parseReplication(value: string | undefined): Replication | undefined {
  const text = value?.trim() ?? '';
  if (text === '') return undefined;
  const [, state, lag, unit, rest = ''] = syntax.exec(text) ?? [];
  if (state === undefined) return { state: 'invalid', cause: excerpt(text) };
  const { text: given, codes } = splitCodes(rest);
  const cause = excerpt(given.trim());
  return {
    state: state as Replication['state'],
    ...(lag !== undefined && { [unit === 's' ? 'lagSeconds' : 'lagBytes']: Number(lag) }),
    ...(cause !== '' && { cause }),
    ...(codes && { codes }),
  };
}

/** The codes of `ocf:systole:volume` that decisions depend on. Its design note describes them. */
type VolumeCode =
  | 'cannot-attach'
  | 'disk-failed'
  | 'disk-hung'
  | 'disk-missing'
  | 'encrypted'
  | 'incomplete'
  | 'not-promotable'
  | 'local-error'
  | 'unreachable'
  | 'peer-running'
  | 'peer-error';

/** Whether the report of a replicated volume's copy has one of these codes. */
export const hasVolumeCode = ({ codes = [] }: Partial<Replication>, ...wanted: readonly VolumeCode[]): boolean =>
  wanted.some((code) => codes.includes(code));

/** What the disk of a replicated volume's copy holds. */
export function copyContents(report: Partial<Replication> = {}): 'nothing' | 'part' | 'all' | 'unknown' {
  if (hasVolumeCode(report, 'cannot-attach')) return 'unknown';
  if (hasVolumeCode(report, 'disk-failed', 'disk-missing')) return 'nothing';
  return hasVolumeCode(report, 'incomplete') || report.lagBytes !== undefined ? 'part' : 'all';
}

/** A replica whose agent reports nothing, or that is not monitored, is not known to be stale. An asynchronous one works as intended. */
export const isStale = (replication: Replication | undefined): boolean =>
  replication !== undefined && !['in-sync', 'asynchronous', 'unknown'].includes(replication.state);

/** Whether a replica counts as a successor if its primary is lost now. A database's standby has a verdict, and any other only its report. */
export const canTakeOver = (replication: Replication | undefined): boolean =>
  replication?.isPromotable ?? !isStale(replication);

/** In a planned switchover, the primary also brings an asynchronous standby in sync. */
export const isSwitchoverTarget = (replication: Replication | undefined): boolean =>
  canTakeOver(replication) || (replication?.state === 'asynchronous' && replication.isUnreachable !== true);

/** Whether any node has a replication report. It may be left over from an instance that no longer runs. */
export const hasReplicas = ({ nodes }: Status): boolean =>
  nodes.some(({ transientAttributes }) =>
    transientAttributes.some(({ pairs }) => pairs.some(({ name = '' }) => name.startsWith(replicationAttribute('')))),
  );

function excerpt(raw: string): string {
  const text = printable(raw.replaceAll(/\s+/gu, ' '));
  return text.length <= causeLengthMax ? text : `${text.slice(0, causeLengthMax).toWellFormed()}…`;
}
