/** Decides, on the primary, which standbys count as in sync, and which ones its writes depend on. */
import { byCodeUnit } from '@systole/kernel';
import type { Guarantee, ReplicationRecord } from './record.ts';

/** A standby that is streaming, as its primary sees it. */
export interface Replica {
  readonly node: string;
  /** What it has confirmed. */
  readonly offset: number;
  readonly silentMs: number;
}

/** The condition on which a primary acknowledges writes. */
export interface Gate {
  /** The standbys that may connect. Only a synchronous server restricts them. */
  readonly admitted: readonly string[];
  /** How many standbys must confirm each write or, if replication is asynchronous, have responded within `silenceLimitMs`. */
  readonly required: number;
}

/** A standby that has been silent for longer than this is lost. It outlasts a network outage of 3 s. */
export const silenceLimitMs = 4000;
/** A working standby confirms its offset every second. */
const confirmationLimitMs = 2000;
/** More standbys than any primary has, so that it refuses all writes. */
export const unattainable = 1000;

export const union = (...lists: readonly (readonly string[])[]): readonly string[] =>
  [...new Set(lists.flat())].toSorted(byCodeUnit);

/** With the primary, an asynchronous gate requires a majority of the servers, so that only one side of a partition can write. */
export const requiredOf = (guarantee: Guarantee, awaited: readonly string[]): number =>
  guarantee === 'synchronous' ? Math.min(1, awaited.length) : Math.ceil(awaited.length / 2);

export interface Survey {
  readonly guarantee: Guarantee;
  readonly now: number;
  readonly maxLagMs: number;
  readonly replicas: readonly Replica[];
  /** The primary's offset at the previous survey. */
  readonly earlierOffset: number;
  /** The nodes that run a server of this database. Any client may call itself a replica. */
  readonly known: readonly string[];
  /** The standbys that writes depend on. */
  readonly awaited: readonly string[];
  /** When each standby was last found in sync. */
  readonly sightings: ReadonlyMap<string, number>;
}

export interface Standbys {
  readonly sightings: ReadonlyMap<string, number>;
  /** They are connected, and respond. */
  readonly live: readonly string[];
  /** Within the maximum lag, they had everything that the primary had at the survey before. */
  readonly current: readonly string[];
}

export const seenWithin = (sightings: Survey['sightings'], now: number, maxLagMs: number): readonly string[] =>
  union([...sightings].filter(([, at]) => now - at <= maxLagMs).map(([node]) => node));

export function surveyStandbys(survey: Survey): Standbys {
  const { guarantee, now, maxLagMs, replicas, earlierOffset, known, awaited } = survey;
  const sightings = new Map(survey.sightings);
  const live = replicas.filter(({ silentMs }) => silentMs <= silenceLimitMs).map(({ node }) => node);
  for (const { node, offset, silentMs } of replicas)
    if (offset >= earlierOffset && silentMs <= confirmationLimitMs && known.includes(node)) sightings.set(node, now);
  // While writes are refused, a lost standby does not get the maximum lag to return.
  if (live.length < requiredOf(guarantee, awaited))
    for (const node of awaited) if (!live.includes(node)) sightings.delete(node);
  return { sightings, live, current: seenWithin(sightings, now, maxLagMs) };
}

export interface Voting {
  /** The recorded standbys of this term. */
  readonly recorded: { readonly inSync: readonly string[]; readonly voters: readonly string[] };
  readonly gate: Gate;
  /** An offset that the primary had while `gate` was applied and made writes wait. */
  readonly barrier: number | undefined;
  readonly replicas: readonly Replica[];
  readonly current: readonly string[];
  /** The standbys that are to be admitted. */
  readonly wanted: readonly string[];
  /** Whether the primary must not continue alone. */
  readonly isStrict: boolean;
}

/**
 * The standbys that a synchronous primary records. While any is in sync, every acknowledged write is on one of the voters. A standby
 * that has passed the barrier has all writes that were acknowledged alone, or by a voter that is no longer admitted.
 */
export function synchronousStandbys(voting: Voting): Voting['recorded'] {
  const { recorded, gate, barrier, replicas, current, wanted, isStrict } = voting;
  const proven = replicas
    .filter(({ offset }) => barrier !== undefined && offset >= barrier)
    .map(({ node }) => node)
    .filter((node) => current.includes(node) && gate.admitted.includes(node));
  const isAlone = recorded.inSync.length === 0 || (current.length === 0 && !isStrict);
  if (proven.length === 0 && !isAlone) return { inSync: recorded.inSync, voters: union(recorded.voters, wanted) };
  const remaining = recorded.inSync.filter((node) => current.includes(node) && gate.admitted.includes(node));
  return { inSync: union(proven, remaining), voters: union(gate.admitted, wanted) };
}

/**
 * The standbys that writes depend on. One that could be promoted is released only when it is among the `excluded`: the cluster has
 * recorded that it cannot be, and its node is bound by that record. A primary that is cut off never achieves this.
 */
export const nextAwaited = (
  { live, current }: Standbys,
  awaited: readonly string[],
  former: readonly string[],
  excluded: readonly string[],
): readonly string[] =>
  union(awaited, former, current).filter((node) =>
    current.includes(node) ? awaited.includes(node) || live.includes(node) : !excluded.includes(node),
  );

/** Whether the record still allows the promotion of a standby that has exceeded the maximum lag. Every further write could be lost too. */
export const isBoundExceeded = ({ members }: ReplicationRecord, { sightings, current }: Standbys): boolean =>
  members.some((node) => sightings.has(node) && !current.includes(node));
