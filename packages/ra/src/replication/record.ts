/** What the servers of a replicated database share through the cluster: the primary's record, and each server's position. */
import { type CopyRecord, currentCopies, statesOf } from './copy-record.ts';

/**
 * `synchronous`: a write is acknowledged once any one voter has received it. `asynchronous`: it is acknowledged immediately, but only
 * while enough replicas respond.
 */
export type Guarantee = 'synchronous' | 'asynchronous';

/** Only a primary writes it. It is durable, and survives the loss of any server. */
export interface ReplicationRecord {
  /** Each new lineage begins a term. 0 before the first promotion. */
  readonly term: number;
  /** The primary's offset when it wrote the record. */
  readonly floor: number;
  /** The primary, and then the standbys that are in sync. */
  readonly members: readonly string[];
  /** The standbys that may have acknowledged a write that no other standby has. Empty if replication is asynchronous. */
  readonly voters: readonly string[];
  /** The lineages of the recent terms, newest first. A lineage identifies one primary's sequence of writes. */
  readonly history: readonly string[];
  /** The last term that an operator's decision has begun, or 0. Older data may have acknowledged writes that the primary lacks. */
  readonly forced: number;
}

/** A later term beats any offset of an earlier one. */
export interface Position {
  readonly term: number;
  readonly offset: number;
  /**
   * `memory`: the server has been running since it was last in sync, so it has everything that it ever received. `snapshot`: it has
   * restarted, and may have lost writes. `aof`: the same, and the offset is an estimate, because its log and its data may disagree.
   */
  readonly source: 'memory' | 'snapshot' | 'aof';
}

/** A standby announces its position only while it does not replicate, so that the position is final. */
export type Announcement = Position | 'primary' | 'loading';

/** Data from before this many terms counts as older than any other. */
const termsMax = 8;

export function replicationRecordOf(stored: CopyRecord): ReplicationRecord {
  const { term, offset, voters = '', ids = '', forced } = stored.details;
  return {
    term: Number(term ?? 0),
    floor: Number(offset ?? 0),
    members: currentCopies(stored),
    voters: voters.match(/[^,]+/gu) ?? [],
    history: ids.match(/[^,]+/gu) ?? [],
    forced: Number(forced ?? 0),
  };
}

/** The primary's part of the stored record. The requests belong to the operator. */
export const storedFormOf = ({
  term,
  floor,
  members,
  voters,
  history,
  forced,
}: ReplicationRecord): Pick<CopyRecord, 'copies' | 'details'> => ({
  copies: statesOf(members),
  details: {
    term: String(term),
    offset: String(floor),
    ids: history.join(),
    ...(voters.length > 0 && { voters: voters.join() }),
    ...(forced > 0 && { forced: String(forced) }),
  },
});

/** 0 for data that no recent primary has written. */
export function termOf({ term, history }: ReplicationRecord, lineage: string): number {
  const age = history.indexOf(lineage);
  return age === -1 ? 0 : term - age;
}

/** Returns `record` itself if nothing has changed. */
export function nextRecord(
  record: ReplicationRecord,
  { lineage, offset }: { readonly lineage: string; readonly offset: number },
  { members, voters }: Pick<ReplicationRecord, 'members' | 'voters'>,
  isForced = false,
): ReplicationRecord {
  if (members.length === 0 || new Set(members).size < members.length)
    throw new Error(`invalid members of a replication record: ${members.join()}`);
  if (record.history[0] !== lineage) {
    const history = [lineage, ...record.history].slice(0, termsMax);
    const term = record.term + 1;
    return { term, floor: offset, members, voters, history, forced: isForced ? term : record.forced };
  }
  const isSame = members.join() === record.members.join() && voters.join() === record.voters.join();
  return isSame ? record : { ...record, floor: offset, members, voters };
}

export function parseAnnouncement(text: string): Announcement | undefined {
  if (text === 'primary' || text === 'loading') return text;
  const [, term, offset, source] = /^(\d+) (\d+) (memory|snapshot|aof)$/u.exec(text) ?? [];
  return source === undefined
    ? undefined
    : { term: Number(term), offset: Number(offset), source: source as Position['source'] };
}

export const formatAnnouncement = (announcement: Announcement): string =>
  typeof announcement === 'string'
    ? announcement
    : `${announcement.term} ${announcement.offset} ${announcement.source}`;
