/**
 * What a record of current copies means for a replicated volume. It is empty while no node has written without its peer, and otherwise
 * names the only current copy.
 */
import { defined } from '@systole/kernel';
import { type CopyRecord, currentCopies, emptyCopyRecord, statesOf } from '@systole/ra/copy-record';

/** A volume keeps its name when its resources are renamed. No ID of a resource contains a colon. */
export const volumeRecordKey = (name: string): string => `volume:${name}`;

export const volumeOfRecordKey = (key: string): string | undefined => /^volume:(.+)$/u.exec(key)?.[1];

export interface SoleCopy {
  readonly node: string;
  /** `created` or `forced` if a command has written the record. Each claim of the agent has a new random value. */
  readonly claim: string;
  /** The copy may be promoted even if it is outdated. */
  readonly isForced: boolean;
  /** A position in the file system's journal that both copies have reached. */
  readonly witness?: number;
  /** When the other copy was last in sync, in seconds since 1970. */
  readonly since?: number;
}

export const numberIn = (text = ''): number | undefined => (/^\d{1,15}$/u.test(text) ? Number(text) : undefined);

export function soleCopyIn(record: CopyRecord): SoleCopy | undefined {
  const [node] = currentCopies(record);
  if (node === undefined) return undefined;
  const { claim = 'unnamed', witness, since } = record.details;
  const isForced = record.requests[node] === 'promote';
  return { node, claim, isForced, ...defined({ witness: numberIn(witness), since: numberIn(since) }) };
}

export function recordOfSoleCopy(sole: SoleCopy | undefined): CopyRecord {
  if (sole === undefined) return emptyCopyRecord;
  const { node, claim, isForced, witness, since } = sole;
  return {
    copies: statesOf([node]),
    requests: isForced ? { [node]: 'promote' } : {},
    details: { claim, ...defined({ witness: witness?.toString(), since: since?.toString() }) },
  };
}

/**
 * The record that a command writes. Afterwards, the agent maintains it.
 *
 * @param cause `created` for the node that has formatted a new volume. `forced` discards the other copy's changes.
 */
export const declaredSoleCopy = (node: string, cause: 'created' | 'forced'): SoleCopy => ({
  node,
  claim: cause,
  isForced: true,
});

/** The record after an agent's claim, or undefined if it names another node. Only a command transfers it, or forces a copy. */
export function afterClaim(
  before: SoleCopy | undefined,
  { isForced, ...claimed }: Omit<SoleCopy, 'since'>,
  nowSeconds: number,
): SoleCopy | undefined {
  if (before === undefined) return { ...claimed, isForced: false, since: nowSeconds };
  if (before.node !== claimed.node) return undefined;
  return { ...claimed, isForced: isForced && before.isForced, ...defined({ since: before.since }) };
}
