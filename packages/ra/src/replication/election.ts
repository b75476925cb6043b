/** Decides which server may be promoted while there is no primary, and predicts that while there is one. */
import { defined } from '@systole/kernel';
import type { Announcement, Guarantee, Position, ReplicationRecord } from './record.ts';

export interface Election {
  readonly guarantee: Guarantee;
  /** A synchronous standby syncs each write before it confirms it. */
  readonly isStrict: boolean;
  readonly record: ReplicationRecord;
  readonly announcements: ReadonlyMap<string, Announcement>;
  /** The number of servers that can start. */
  readonly expected: number;
}

export interface Objection {
  readonly text: string;
  /** What resolves it: nothing but time, the start of all servers, or the return of newer data. An operator can override the last two. */
  readonly awaits: 'election' | 'servers' | 'data';
  /** A server that has more data, so that an override should choose that one. */
  readonly newer?: string;
}

function positionOf({ announcements }: Election, node: string | undefined): Position | undefined {
  const announcement = node === undefined ? undefined : announcements.get(node);
  return typeof announcement === 'object' ? announcement : undefined;
}

const isInMemory = (election: Election, node: string | undefined): boolean =>
  positionOf(election, node)?.source === 'memory';

/** In a tie, a member that has kept running beats a server that has restarted. */
function isAhead(election: Election, node: string, other: string): boolean {
  const [a, b] = [positionOf(election, node), positionOf(election, other)];
  if (a === undefined || b === undefined) return false;
  if (a.term !== b.term) return a.term > b.term;
  if (a.offset !== b.offset) return a.offset > b.offset;
  return election.record.members.includes(node) && a.source === 'memory' && b.source !== 'memory';
}

/**
 * Whether the last primary has all of a node's data, although both offsets are estimates. A primary is behind a standby only if its disk
 * has lost writes, so it wins a tie. If it has reached the floor, it has everything that a standby had when that left the record.
 */
function isCovered(election: Election, node: string): boolean {
  const { members, floor } = election.record;
  const [primary] = members;
  const [own, last] = [positionOf(election, node), positionOf(election, primary)];
  if (primary === undefined || node === primary || own?.source !== 'aof' || last?.source !== 'aof') return false;
  return (
    !isAhead(election, node, primary) || (!members.includes(node) && last.term === own.term && last.offset >= floor)
  );
}

/** A standby that has only just reconnected is not recorded yet, but may have everything that a member has. */
function isCurrent(election: Election, node: string): boolean {
  const { members } = election.record;
  if (members.length === 0 || members.includes(node)) return true;
  return (
    isInMemory(election, node) && members.some((one) => isInMemory(election, one) && !isAhead(election, one, node))
  );
}

/** Whether the servers that have kept running prove that the newest current one has every write that the guarantee covers. */
function isProven(election: Election, node: string): boolean {
  if (election.guarantee === 'asynchronous') return isInMemory(election, node);
  const { members, voters } = election.record;
  return isInMemory(election, members[0]) || (members.length > 1 && voters.every((one) => isInMemory(election, one)));
}

const hasReachedFloor = ({ term, floor }: ReplicationRecord, position: Position): boolean =>
  position.term >= term && position.offset >= floor;

/** A server that may have newer data, and has not answered. */
function objectionToAbsence(election: Election): Objection | undefined {
  const { members, voters } = election.record;
  const missing = [...members, ...voters].find((node) => positionOf(election, node) === undefined);
  return missing === undefined
    ? undefined
    : { text: `waiting for ${missing}, which may have newer data`, awaits: 'data' };
}

/** Whether a standby that was in sync has answered with data of this term. It would be ahead of a primary whose disk was restored. */
const isConfirmed = (election: Election): boolean =>
  election.record.members.slice(1).some((node) => positionOf(election, node)?.term === election.record.term);

/** An append-only file lacks at most its last second, which is within the guarantee. A snapshot may be much older. */
function suffices(election: Election, own: Position): boolean {
  const last = positionOf(election, election.record.members[0]);
  const isRecent = last?.source === 'aof' && hasReachedFloor(election.record, last);
  return (
    isRecent && own.term === last.term && (own.source === 'aof' || own.offset === last.offset) && isConfirmed(election)
  );
}

/**
 * A standby confirms a write before it syncs it, so after a restart only the last primary's disk is known to have everything. That disk
 * may have been restored or replaced, which one more member would show. `own` is the newest position.
 */
function objectionWithoutSyncs(election: Election, own: Position): Objection | undefined {
  const { record } = election;
  const [primary, ...standbys] = record.members;
  const last = positionOf(election, primary);
  if (last === undefined) return objectionToAbsence(election);
  if (!hasReachedFloor(record, last) || own.term > last.term || own.offset > last.offset)
    return {
      text: `the last primary, ${primary}, has lost data, and a restarted standby may lack the last commits`,
      awaits: 'data',
    };
  return standbys.length === 0 || isConfirmed(election) ? undefined : objectionToAbsence(election);
}

/** Any restarted server may have lost writes, so those that could have them must be compared. */
function objectionAfterRestart(election: Election, own: Position): Objection | undefined {
  const { record, announcements, expected } = election;
  const loading = announcements.keys().find((node) => announcements.get(node) === 'loading');
  if (loading !== undefined)
    return { text: `waiting for ${loading} to load its data, which may be newer`, awaits: 'election' };
  const started = [...announcements.values()].filter((one) => typeof one === 'object').length;
  if (record.members.length === 0 && started < expected)
    return {
      text: `waiting for all ${expected} servers before the first promotion; only ${started} of them started, and another may have data`,
      awaits: 'servers',
    };
  if (election.guarantee === 'synchronous' && !election.isStrict && record.members.length > 0)
    return objectionWithoutSyncs(election, own);
  if (election.guarantee === 'asynchronous' && suffices(election, own)) return undefined;
  const absence = objectionToAbsence(election);
  if (absence !== undefined || hasReachedFloor(record, own)) return absence;
  if (election.guarantee === 'synchronous') return { text: 'it has restarted with old data', awaits: 'data' };
  return started < expected
    ? { text: 'it has restarted with old data, and a stopped replica may have newer data', awaits: 'data' }
    : undefined;
}

/** A server that has published newer data than `node`. */
const newerThan = (election: Election, node: string): string | undefined =>
  election.announcements.keys().find((other) => !isCovered(election, other) && isAhead(election, other, node));

/** Undefined if `node` may be promoted. Several nodes may be, if they have the same data. */
export function objectionTo(election: Election, node: string): Objection | undefined {
  const own = positionOf(election, node);
  if (own === undefined) return { text: 'it has not published its position', awaits: 'election' };
  const [primary] = election.record.members;
  const newer = newerThan(election, node);
  if (!isCurrent(election, node))
    return { text: `it was not in sync with the last primary, ${primary}`, awaits: 'data', ...defined({ newer }) };
  if (isCovered(election, node))
    return { text: `the last primary, ${primary}, has all of its data`, awaits: 'election' };
  if (newer !== undefined) return { text: `${newer} has newer data`, awaits: 'election' };
  const objection = isProven(election, node) ? undefined : objectionAfterRestart(election, own);
  if (objection !== undefined || election.guarantee === 'asynchronous' || own.source !== 'aof') return objection;
  return { text: 'it cannot prove that its data matches its log', awaits: 'data' };
}

/**
 * The election's answer to "what if the primary is lost now?": why `node` would not be promoted. The standbys' offsets are not known in
 * advance, so they count as equal: if another one is ahead, that one is promoted instead.
 *
 * @param following The standbys that replicate, and whether each has every write that it is relied on for.
 */
export function objectionWithoutPrimary(
  election: Election,
  following: ReadonlyMap<string, boolean>,
  node: string,
): string | undefined {
  const { term, floor, members, voters } = election.record;
  const announcements = new Map<string, Announcement>();
  for (const [one, isIntact] of following)
    if (one !== members[0]) announcements.set(one, { term, offset: floor, source: isIntact ? 'memory' : 'snapshot' });
  const objection = objectionTo({ ...election, announcements }, node);
  const doubtful = voters.find((one) => following.get(one) !== true);
  return objection && doubtful
    ? `a failover would wait for ${members[0]}, because ${doubtful} has stopped or restarted since it confirmed commits`
    : objection?.text;
}
