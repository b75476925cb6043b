/** Where the data of a Redis server stands in the replication history. The agent and the simulator's model share this. */
import type { Provenance } from './member.ts';
import { type Position, termOf } from './record.ts';
import type { Relation } from './rejoin.ts';

export interface RedisData {
  /** The replication ID. */
  readonly lineage: string;
  readonly offset: number;
  readonly keys: number;
  /** An append-only file has no replication ID or offset. These were stored beside it, and the offset includes its growth since then. */
  readonly stored: { readonly lineage: string; readonly offset: number; readonly keys: number } | undefined;
}

export function redisPosition({ lineage, offset, keys, stored }: RedisData, provenance: Provenance): Position {
  const { record, isMember, isSynchronized } = provenance;
  const term = termOf(record, lineage);
  // A primary changes its ID when the first replica connects, and may have failed before it recorded that.
  if (isSynchronized) return { term: term === 0 && isMember ? record.term : term, offset, source: 'memory' };
  if (term !== 0) return { term, offset, source: 'snapshot' };
  const storedTerm = stored === undefined ? 0 : termOf(record, stored.lineage);
  if (stored !== undefined && storedTerm !== 0 && (keys !== 0 || stored.keys === 0))
    return { term: storedTerm, offset: stored.offset, source: 'aof' };
  // A rebuilt cluster knows no terms, but offsets continue across promotions. Data that was never replicated has no offset.
  return { term: 0, offset: keys === 0 ? 0 : (stored?.offset ?? offset + keys), source: 'snapshot' };
}

export interface RedisHistory {
  readonly lineage: string;
  /** The lineage before its promotion, and the first offset that does not belong to that. */
  readonly previous: string;
  readonly previousEnd: number;
}

/** `primary` is undefined if it has not responded. */
export function redisRelation(data: RedisData, provenance: Provenance, primary: RedisHistory | undefined): Relation {
  if (data.keys === 0) return 'contained';
  if (primary === undefined) return 'unknown';
  const { source, offset } = redisPosition(data, provenance);
  // The offset of an append-only file is only an estimate.
  if (source === 'aof') return data.stored?.lineage === primary.lineage ? 'contained' : 'diverged';
  const isEarlier = data.lineage === primary.previous && offset < primary.previousEnd;
  return data.lineage !== '' && (data.lineage === primary.lineage || isEarlier) ? 'contained' : 'diverged';
}
