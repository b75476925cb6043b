/**
 * Determines at startup what state a node has and whether it has lost any. The records refer to each other, so a lost
 * record can be distinguished from one that never existed. A node that was never a member has an empty disk and has
 * lost nothing. A former member that has lost state reports that, and is not counted when the cluster looks for the
 * newest CIB (`packages/quorum/src/decision/decide.ts`) until it has a CIB again.
 */
import { type CibEpochs, compareEpochs, emptyCib } from '@systole/cib';
import { noGeneration, savedGeneration, type StateRecord } from '@systole/messaging';
import { cibFormat, type CibRecord } from '../context/contract.ts';
import type { SavedNode } from '../context/node-start.ts';
import { rankOf, restored } from './durable-cib.ts';
import type { Noted } from './member-note.ts';
import type { Found } from './record-files.ts';

export interface FoundRecords extends Noted {
  readonly cib: Found<CibRecord>;
  readonly membership: Found<StateRecord>;
}

/** Written at a node's very first start, so that a missing record later means data loss. */
export const firstCibRecord: CibRecord = {
  format: cibFormat,
  lineage: 0,
  replica: { cib: emptyCib, records: [] },
  entries: [],
};

export interface KnownAtStart extends Pick<SavedNode, 'membership' | 'cib' | 'hasLostCib' | 'isFromElsewhere'> {
  /** Descriptions of what was lost, for the log and the history. */
  readonly losses: readonly string[];
}

export function knownAtStart(found: FoundRecords): KnownAtStart {
  const { cib, membership, wasMember, seen, isFromElsewhere = false, isJoining = false, isRestored = false } = found;
  const memory = membership.type === 'present' ? membership.content : undefined;
  const stored = cib.type === 'present' ? cib.content : cib.type === 'damaged' ? cib.previous : undefined;
  const hasBeenQuorate = wasMember || (memory?.quorum.lineage ?? 0) > 0 || (stored?.lineage ?? 0) > 0;
  const isOld = cib.type === 'present' && seen !== undefined && isOlder(cib.content, seen);
  const hasLostCib = isOld || cib.type === 'damaged' || (cib.type === 'missing' && hasBeenQuorate);
  const hasLostMembership = membership.type === 'damaged' || (membership.type === 'missing' && hasBeenQuorate);
  const hasForgotten = hasLostCib || hasLostMembership || isFromElsewhere || (isJoining && !hasBeenQuorate);
  const losses = [
    ...(isOld
      ? [`the configuration on disk is out of date: this node has seen version ${seen.adminEpoch}.${seen.epoch}`]
      : []),
    ...(hasLostCib && !isOld ? ["this node's copy of the configuration is missing from its disk"] : []),
    ...(hasLostMembership ? ["this node's membership record is missing from its disk"] : []),
    ...(isFromElsewhere
      ? [
          'this disk, or its source, was last used in another machine: changes that machine has acknowledged since are not on it',
        ]
      : []),
  ];
  // Later views must have higher numbers, even if only the CIB still records the last one.
  const highestNumber = Math.max(memory?.highestNumber ?? 0, stored === undefined ? 0 : rankOf(stored).lineage);
  // The CIB must stay in its generation even if the membership record is lost, or was not written in time.
  const generation = savedGeneration(memory).number === noGeneration ? stored?.generation : undefined;
  return {
    ...(memory === undefined && !hasForgotten && !isRestored
      ? {}
      : {
          membership: {
            incarnation: 0,
            ...memory,
            highestNumber,
            ...(generation === undefined ? {} : { generation }),
            ...(hasForgotten ? { hasForgotten: true as const } : {}),
            ...(isRestored ? { isRestored: true as const } : {}),
          },
        }),
    ...(stored === undefined ? {} : { cib: stored }),
    ...(hasLostCib ? { hasLostCib } : {}),
    ...(isFromElsewhere ? { isFromElsewhere } : {}),
    losses,
  };
}

/** Whether the record is older than one that the node has stored, as after a backup was restored. */
function isOlder(record: CibRecord, seen: CibEpochs): boolean {
  const version = restored(record)?.state.cib.version;
  return version !== undefined && compareEpochs(version, seen) < 0;
}
