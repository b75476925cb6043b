/**
 * Decides by MariaDB's global transaction IDs. Every promotion chooses a new server ID and logs one transaction, so that ID is the
 * lineage, and `gtid_binlog_state` lists where each lineage has ended. Only one server writes, so the sum of all domains is an offset.
 */
import type { Provenance } from '../../src/replication/member.ts';
import { type Position, termOf } from '../../src/replication/record.ts';

export interface Gtid {
  readonly domain: number;
  readonly serverId: number;
  readonly sequence: number;
}

/** What a server has besides a fresh installation, by increasing value. */
export const contents = { nothing: 0, accounts: 1, databases: 2 } as const;
export type Contents = (typeof contents)[keyof typeof contents];

/** The server IDs that the agent chooses, with an exclusive end. No ID that is derived from a host's IP address is among them. */
export const standbyIds = [0xe000_0000, 0xf000_0000] as const;
export const primaryIds = [0xf000_0000, 0xffff_ffff] as const;

/** A standby logs an administrator's statements here, where they cannot take the sequence number of a replicated transaction. */
export const standbyDomain = 0xe000_0000;

export const isPrimaryId = (id: number): boolean => id >= primaryIds[0];
const isStandbyId = (id: number): boolean => id >= standbyIds[0] && id < standbyIds[1];

export const parseGtids = (text: string): readonly Gtid[] =>
  [...text.matchAll(/(\d+)-(\d+)-(\d+)/gu)].map(([, domain, serverId, sequence]) => ({
    domain: Number(domain),
    serverId: Number(serverId),
    sequence: Number(sequence),
  }));

const ascending = (state: readonly Gtid[]): readonly Gtid[] => state.toSorted((a, b) => a.sequence - b.sequence);

/** The server takes the last entry of a domain for its newest. */
export const formatGtids = (state: readonly Gtid[]): string =>
  ascending(state)
    .map(({ domain, serverId, sequence }) => `${domain}-${serverId}-${sequence}`)
    .join();

/** The newest transaction of each domain. */
const tipsOf = (state: readonly Gtid[]): ReadonlyMap<number, Gtid> =>
  new Map(ascending(state).map((gtid) => [gtid.domain, gtid]));

export const sequenceIn = (state: readonly Gtid[], domain: number): number => tipsOf(state).get(domain)?.sequence ?? 0;

const sumOf = (state: readonly Gtid[]): number =>
  tipsOf(state)
    .values()
    .reduce((sum, { sequence }) => sum + sequence, 0);

/** An administrator's write to a standby does not count. */
export const offsetOf = (state: readonly Gtid[]): number =>
  sumOf(state.filter(({ serverId }) => !isStandbyId(serverId)));

export const lineageOf = (state: readonly Gtid[]): string =>
  String(ascending(state).findLast(({ domain, serverId }) => domain === 0 && isPrimaryId(serverId))?.serverId ?? '');

/** Undefined for data that no recorded primary has written. Nothing was acknowledged in a lineage that was never recorded. */
export function recordedPosition(
  state: readonly Gtid[],
  { record }: Pick<Provenance, 'record'>,
): Pick<Position, 'term' | 'offset'> | undefined {
  const termFor = ({ serverId }: Gtid): number => termOf(record, String(serverId));
  const term = Math.max(0, ...state.map(termFor));
  const counted = state.filter((gtid) => gtid.domain !== 0 || !isPrimaryId(gtid.serverId) || termFor(gtid) > 0);
  return term === 0 ? undefined : { term, offset: offsetOf(counted) };
}

/** The offset of data that no recorded primary has written. It need not be in the binary log, and beats a fresh installation. */
export const unrecordedOffset = (state: readonly Gtid[], held: Contents): number =>
  held === contents.databases ? held + sumOf(state) : held;

/** Whether the data was copied from a primary, or has been one. Otherwise the binary log may describe only a part of it. */
export const hasLineage = (state: readonly Gtid[]): boolean => lineageOf(state) !== '';

/** Whether a primary has every transaction of a server that has a lineage. */
export const isContained = (own: readonly Gtid[], primary: readonly Gtid[]): boolean =>
  tipsOf(own)
    .values()
    .every(({ domain, serverId, sequence }) =>
      primary.some((one) => one.domain === domain && one.serverId === serverId && one.sequence >= sequence),
    );

/** The last transactions that the primary has of the lineages in which this server has ended. */
export const forkOf = (own: readonly Gtid[], primary: readonly Gtid[]): readonly Gtid[] =>
  primary.filter(({ domain, serverId }) => tipsOf(own).get(domain)?.serverId === serverId);

/** The last transaction of each server in each domain. */
export const mergedState = (a: readonly Gtid[], b: readonly Gtid[]): readonly Gtid[] => [
  ...new Map(ascending([...a, ...b]).map((gtid) => [`${gtid.domain}-${gtid.serverId}`, gtid])).values(),
];

/** The state of data of which only the position is known. The ends of earlier lineages come from another state, which may be newer. */
export const stateAt = (other: readonly Gtid[], position: readonly Gtid[]): readonly Gtid[] =>
  mergedState(
    other.filter(({ domain, sequence }) => domain === standbyDomain || sequence < sequenceIn(position, domain)),
    position,
  );
