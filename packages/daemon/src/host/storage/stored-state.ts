/** Reads and validates this machine's stored cluster state before anything is written. */
import type { FencingEvent, FencingRecords } from '@systole/stonith';
import {
  fencingFormat,
  firstCibRecord,
  type KnownAtStart,
  type Noted,
  recover,
  refuseLater,
  type SavedNode,
} from '@systole/node';
import { stateDirectoryError, type RecordStore } from './record-store.ts';
import { SlotRecord } from './slot-record.ts';

type StoredFencing = Required<Pick<SavedNode, 'fencing'>> & Pick<SavedNode, 'fencingRecords'>;
type StoredState = KnownAtStart & StoredFencing;

interface StoredStateOptions {
  readonly directory: string;
  readonly store: RecordStore;
  readonly noted: Noted;
  /** Called for damage that has not lost any data. */
  readonly complain: (text: string) => void;
}

/** @throws SystoleError if a later release wrote any of the state. */
export async function readStoredState({ directory, store, noted, complain }: StoredStateOptions): Promise<StoredState> {
  const { problems, ...known } = recover(
    await store.read('cib'),
    await SlotRecord.read(directory, 'membership'),
    noted,
  );
  for (const problem of problems) complain(problem);
  return { ...known, ...(await loadFencing(store, complain)) };
}

/**
 * Writes the initial CIB record at the very first start, so that a missing record later means data loss. @throws
 * SystoleError if it cannot be written.
 */
export async function beginCib(
  { directory, store }: Pick<StoredStateOptions, 'directory' | 'store'>,
  { cib, hasLostCib }: KnownAtStart,
): Promise<void> {
  if (cib !== undefined || hasLostCib === true) return;
  await store.save('cib', JSON.stringify(firstCibRecord)).catch((error: Error) => {
    throw stateDirectoryError(directory, error);
  });
}

/** Loads the fencing history and records. Damage is tolerated, because the peers have copies. */
async function loadFencing(store: RecordStore, complain: (text: string) => void): Promise<StoredFencing> {
  const loaded = await store.load('fencing');
  if (loaded.type === 'damaged') complain(loaded.message);
  const text = loaded.type === 'present' ? loaded.content : loaded.type === 'damaged' ? loaded.previous : undefined;
  if (text === undefined) return { fencing: [] };
  const { format, history, records } = JSON.parse(text) as {
    readonly format: string;
    readonly history: readonly FencingEvent[];
    readonly records?: FencingRecords;
  };
  refuseLater(format, fencingFormat, 'the fencing history on disk');
  return { fencing: history, fencingRecords: records };
}
