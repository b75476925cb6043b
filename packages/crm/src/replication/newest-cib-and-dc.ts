/**
 * Chooses the member whose CIB all others adopt, and the DC. Every member reaches the same result from the same hellos.
 *
 * The newest CIB is the one with the highest lineage: the last quorate view to which it belonged. The version only
 * breaks ties, much as Raft compares terms before log indexes. A partition without quorum keeps incrementing its status
 * version, so it may have the highest version on a branch in which nothing was acknowledged.
 *
 * A node that has lost its CIB offers at most an older record. Whether the members are enough to know the newest CIB is
 * a question of votes, which quorum answers (`packages/quorum/src/decision/decide.ts`). Without quorum, the adopted CIB
 * is not acted on.
 */
import { type CibVersion, compareVersions } from '@systole/cib';
import { ranksRemainingRecords } from '../contract/feature-set.ts';
import type { CibAge } from '../contract/messages.ts';

export interface Candidate {
  readonly name: string;
  readonly lineage: number;
  readonly version: CibVersion;
  readonly featureSet: number;
  /** The node has lost its CIB. */
  readonly hasLost?: boolean;
  readonly previous?: CibAge;
  readonly isForced?: boolean;
}

/** The member with the newest CIB. `candidates` must be non-empty and in rank order; ties go to the earlier one. */
export function newestCibHolderOf(candidates: readonly Candidate[]): Candidate {
  return candidates.reduce((best, candidate) => {
    const order =
      candidate.lineage - best.lineage ||
      compareAges(candidate.previous, best.previous) ||
      compareVersions(candidate.version, best.version);
    return order > 0 ? candidate : best;
  });
}

/**
 * Lets a member that has lost its CIB compete with its older record, if that has a newer configuration than every
 * intact CIB: it may hold the only copy of acknowledged changes. If no member has a CIB, the operator decides (`losersOf`).
 */
export function withRemainingRecords<C extends Candidate>(candidates: readonly C[]): readonly C[] {
  const intact = candidates.filter(({ lineage }) => lineage > 0);
  const isSupported = candidates.every(({ featureSet }) => featureSet >= ranksRemainingRecords);
  if (!isSupported || intact.length === 0) return candidates;
  const isNewest = ({ lineage, version }: CibAge): boolean =>
    intact.every((other) => compareAges({ lineage, version: { ...version, updates: 0 } }, other) > 0);
  return candidates.map((one) =>
    one.previous !== undefined && isNewest(one.previous) ? { ...one, ...one.previous } : one,
  );
}

const compareAges = (a: CibAge | undefined, b: CibAge | undefined): number =>
  a === undefined || b === undefined
    ? Number(a !== undefined) - Number(b !== undefined)
    : a.lineage - b.lineage || compareVersions(a.version, b.version);

/**
 * The members that have lost their CIB, if no member has one. Only an operator may decide to proceed with an empty or
 * old CIB. If the result is empty, the newest CIB is adopted.
 */
export function losersOf(candidates: readonly Candidate[]): readonly string[] {
  const hasOne = candidates.some(({ lineage }) => lineage > 0);
  const isForced = candidates.some((candidate) => candidate.isForced === true);
  if (hasOne || isForced) return [];
  return candidates
    .filter(({ hasLost }) => hasLost === true)
    .map(({ name }) => name)
    .toSorted();
}

/** The DC: the highest-ranked member with the lowest feature set, so that all members understand its messages. */
export function dcOf(candidates: readonly Pick<Candidate, 'name' | 'featureSet'>[]): string | undefined {
  const oldest = Math.min(...candidates.map(({ featureSet }) => featureSet));
  return candidates.find(({ featureSet }) => featureSet === oldest)?.name;
}
