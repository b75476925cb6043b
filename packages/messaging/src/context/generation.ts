/**
 * Replacing a cluster. Only an explicit command starts a history that outranks all earlier ones.
 *
 * After `quorum force`, the new history continues the old one, and the absent nodes rejoin it. Its views take numbers
 * that those nodes cannot have reached.
 *
 * After a restore, the old view numbers and votes are unknown. Every datagram therefore names its sender's *generation*,
 * and nodes of different generations never share a view. Members exchange their state even without quorum, so a node
 * without a generation joins that of the first member that has one, as a learner. State therefore never passes from one
 * generation to another. A new one starts only in a quorate view in which no member has any history, so restoring one
 * node of a running cluster changes nothing.
 */
import type { QuorumMemory, QuorumReport } from '@systole/kernel';
import type { Member } from '../view/view.ts';
import type { Prefix } from '../wire/packet.ts';
import type { SavedRecord } from './contract.ts';

/** At one view per second, the absent nodes would need eleven days to catch up. */
export const numberAfterForce = (highest: number): number => highest + 1_000_000;

/** The generation of a cluster that was never restored. */
const firstGeneration = 1;
export const noGeneration = 0;

/** Prefix flags. A node without a generation sends `firstGeneration`. */
const hasNoneFlag = 2;
const isRestoredFlag = 4;
/** The sender's cluster was restored, and has no resources. */
const isEmptyFlag = 8;

export interface Generation {
  readonly number: number;
  /** The node has no generation, and was set up from a backup. */
  readonly isRestored: boolean;
}

/** The generation of a record that names none. */
export const impliedGeneration = (lineage = 0): number => (lineage > 0 ? firstGeneration : noGeneration);

export const savedGeneration = (saved: SavedRecord | undefined): Generation => ({
  number: saved?.generation ?? impliedGeneration(saved?.quorum?.lineage),
  isRestored: saved?.isRestored === true,
});

type Announcement = Pick<Prefix, 'generation' | 'flags'>;

export const writeGeneration = ({ number, isRestored }: Generation, hasResources: boolean): Announcement =>
  number === noGeneration
    ? { generation: firstGeneration, flags: hasNoneFlag | (isRestored ? isRestoredFlag : 0) }
    : { generation: number, flags: number === firstGeneration || hasResources ? 0 : isEmptyFlag };

export const readGeneration = ({ generation, flags }: Announcement): Generation => ({
  number: (flags & hasNoneFlag) === 0 ? generation : noGeneration,
  isRestored: (flags & isRestoredFlag) !== 0,
});

/**
 * The generation of a view, from what its members have announced and promised. A new one is numbered by the time at
 * which the last member started, on which all agree. It stays unknown if all members have lost their records.
 */
export function generationOfView(
  members: readonly (Pick<Member, 'incarnation'> & Generation)[],
  reports: readonly QuorumReport[],
  isQuorate: boolean,
): number {
  const known = Math.max(...members.map(({ number }) => number));
  if (known !== noGeneration || !isQuorate || reports.some(({ memory }) => memory.lineage > 0)) return known;
  if (members.some(({ isRestored }) => isRestored))
    return Math.max(firstGeneration + 1, ...members.map(({ incarnation }) => Math.floor(incarnation / 1000)));
  return reports.some(({ memory }) => memory.hasForgotten === true) ? noGeneration : firstGeneration;
}

/** The memory that a node promises to a view. It is a learner until its first quorum, unless the cluster is new. */
export const memoryAmong = (members: readonly Generation[], memory: QuorumMemory): QuorumMemory =>
  memory.lineage === 0 && members.some(({ number }) => number !== noGeneration)
    ? { ...memory, hasForgotten: true }
    : memory;

/**
 * How a node of generation `own` treats a sender. It yields only to a later generation that has quorum, and into which
 * the operator has loaded resources.
 */
export function standingOf(
  own: number,
  sender: Announcement,
  isQuorate: () => boolean,
): 'peer' | 'olderGeneration' | 'laterGeneration' | 'successor' {
  const { number } = readGeneration(sender);
  if (number === own || number === noGeneration || own === noGeneration) return 'peer';
  if (number < own) return 'olderGeneration';
  return (sender.flags & isEmptyFlag) === 0 && isQuorate() ? 'successor' : 'laterGeneration';
}
