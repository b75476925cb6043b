/**
 * What a node knows when it starts, and whether it has forgotten anything: its records tell of each other, so that one that
 * is missing is told from one that never was. A node that was never a member has nothing on its disk and has forgotten
 * nothing; one that was and has lost a part says so, and counts for nothing where the newest CIB is looked for
 * (`packages/quorum/src/decision/decide.ts`) until it has one again.
 */
import { type CibVersion, compareVersions, emptyCib } from '@systole/cib';
import type { StateRecord } from '@systole/messaging';
import { cibFormat, type CibRecord } from '../context/contract.ts';
import type { SavedNode } from '../context/node-start.ts';
import { lineageOf, restored } from './durable-cib.ts';

/** A record as it was found: `previous` is the one before it, where that is all there is. */
export type Found<Content> =
  | { readonly type: 'present'; readonly content: Content }
  | { readonly type: 'missing' }
  | { readonly type: 'damaged'; readonly previous?: Content };

export interface FoundRecords {
  readonly cib: Found<CibRecord>;
  readonly membership: Found<StateRecord>;
  /** Noted outside the state folder: this node has been a member, */
  readonly wasMember: boolean;
  /** and has seen the configuration of this epoch. */
  readonly seen?: Pick<CibVersion, 'adminEpoch' | 'epoch'>;
  /** All this is from another machine, which may have gone on since. */
  readonly isFromElsewhere?: boolean;
}

/** Stands on the disk of a node from its very first start on: where there is none later, it was lost. */
export const firstCibRecord: CibRecord = {
  format: cibFormat,
  lineage: 0,
  replica: { cib: emptyCib, records: [] },
  entries: [],
};

export interface KnownAtStart extends Pick<SavedNode, 'membership' | 'cib' | 'hasLostCib' | 'isFromElsewhere'> {
  /** Sentences for log and history. */
  readonly losses: readonly string[];
}

export function knownAtStart(found: FoundRecords): KnownAtStart {
  const { cib, membership, wasMember, seen, isFromElsewhere = false } = found;
  const memory = membership.type === 'present' ? membership.content : undefined;
  const kept = cib.type === 'present' ? cib.content : cib.type === 'damaged' ? cib.previous : undefined;
  const hasBeenQuorate = wasMember || (memory?.quorum.lineage ?? 0) > 0 || (kept?.lineage ?? 0) > 0;
  const isOld = cib.type === 'present' && seen !== undefined && isOlder(cib.content, seen);
  const hasLostCib = isOld || cib.type === 'damaged' || (cib.type === 'missing' && hasBeenQuorate);
  const hasLostMembership = membership.type === 'damaged' || (membership.type === 'missing' && hasBeenQuorate);
  const hasForgotten = hasLostCib || hasLostMembership || isFromElsewhere;
  const losses = [
    ...(isOld ? [`the configuration on disk is an old one: this node has seen ${seen.adminEpoch}.${seen.epoch}`] : []),
    ...(hasLostCib && !isOld ? ['the configuration that this node had on disk is gone'] : []),
    ...(hasLostMembership ? ['the record of what this node has promised to the others is gone'] : []),
    ...(isFromElsewhere
      ? [
          'this disk, or the one that it was copied from, was in another machine: what that has acknowledged since is not on it',
        ]
      : []),
  ];
  // A later view must have a higher number, also where only the CIB remembers the last one (simulator, seed 804223).
  const highestNumber = Math.max(memory?.highestNumber ?? 0, kept === undefined ? 0 : lineageOf(kept));
  return {
    ...(memory === undefined && !hasForgotten
      ? {}
      : {
          membership: {
            incarnation: 0,
            ...memory,
            highestNumber,
            ...(hasForgotten ? { hasForgotten: true as const } : {}),
          },
        }),
    ...(kept === undefined ? {} : { cib: kept }),
    ...(hasLostCib ? { hasLostCib } : {}),
    ...(isFromElsewhere ? { isFromElsewhere } : {}),
    losses,
  };
}

/** An old copy was brought back, or what has come since could not be written. */
function isOlder(record: CibRecord, seen: Pick<CibVersion, 'adminEpoch' | 'epoch'>): boolean {
  const version = restored(record)?.state.cib.version;
  return version !== undefined && compareVersions(version, { ...seen, updates: 0 }) < 0;
}
