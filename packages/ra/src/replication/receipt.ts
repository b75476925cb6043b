/**
 * What a node knows about its own copy. It is stored outside the data directory and the CIB, so that it shows when either has been replaced
 * with an older one. A missing or old receipt is never an obstacle.
 */
import { type Guarantee, type Position, type ReplicationRecord, termOf } from './record.ts';

export interface Progress {
  readonly lineage: string;
  /** On a synchronous primary, everything up to it is on disk and was confirmed. */
  readonly offset: number;
  /** When the server last advanced as the primary, or as a standby that was in sync. Unix time in milliseconds. */
  readonly currentAt?: number;
}

export interface Receipt {
  /** The latest one that the node has seen. */
  readonly record: ReplicationRecord;
  /** How far its data has come. */
  readonly progress?: Progress;
  /** It was last the primary, and no standby was in sync. */
  readonly wasAlone?: boolean;
}

/** Whether `later` has terms that follow the last one of `earlier`. An empty record is that of a rebuilt cluster, which compares all copies. */
export const isSuccessor = (later: ReplicationRecord, { history: [lineage] }: ReplicationRecord): boolean =>
  lineage !== undefined && later.history.indexOf(lineage) > 0;

/** Whether the server has less data than it had. In a lineage that the record does not know, only an empty server is known to. */
export function hasRegressed(receipt: Receipt | undefined, record: ReplicationRecord, own: Position): boolean {
  const { lineage = '', offset = 0 } = receipt?.progress ?? {};
  const term = termOf(record, lineage);
  if (term === 0) return own.term === 0 && own.offset === 0;
  return own.term === term ? own.offset < offset : own.term < term;
}

/**
 * The offset that a candidate must have reached, if the last primary's data is older than the record shows. An asynchronous server may
 * lose writes in any restart, so its receipt proves nothing.
 */
export function raisedFloor(
  guarantee: Guarantee,
  { self, receipt }: { readonly self: string; readonly receipt: Receipt | undefined },
  record: ReplicationRecord,
  own: Position,
): number | undefined {
  const progress = receipt?.progress;
  if (guarantee !== 'synchronous' || record.members[0] !== self || progress === undefined) return undefined;
  const isLater = progress.lineage === record.history[0] && progress.offset > record.floor;
  return isLater && hasRegressed(receipt, record, own) ? progress.offset : undefined;
}

/** Whether a primary that another one has replaced, or a server whose term the cluster has lost, may have the only copy of acknowledged writes. */
export function mayHaveSoleCopy(receipt: Receipt | undefined, record: ReplicationRecord): boolean {
  if (receipt?.progress === undefined) return false;
  const term = termOf(record, receipt.progress.lineage);
  return receipt.wasAlone === true || term === 0 || term < record.forced;
}

/** Undefined if the receipt does not describe the present data. */
export const lastCurrentAt = (
  receipt: Receipt | undefined,
  record: ReplicationRecord,
  own: Position,
): number | undefined =>
  own.term === 0 || hasRegressed(receipt, record, own) ? undefined : receipt?.progress?.currentAt;
