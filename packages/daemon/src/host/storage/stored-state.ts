/** Reads and validates this machine's stored cluster state before anything is written. */
import type { StateRecord } from '@systole/messaging';
import type { FencingEvent, FencingRecords } from '@systole/stonith';
import {
  type CibRecord,
  firstCibRecord,
  type Found,
  type KnownAtStart,
  knownAtStart,
  type SavedNode,
} from '@systole/node';
import { readCib } from './cib-text.ts';
import { fencingFormat, membershipFormat, refuseLater } from './format.ts';
import type { MemberNote } from './member-note.ts';
import { stateDirectoryError, type RecordStore } from './record-store.ts';
import { SlotRecord } from './slot-record.ts';

/**
 * If a slot of the membership record is lost, it may have held a newer record than the one that remains. The node then
 * skips this many view numbers, so that it never makes the same promise twice.
 */
const numbersAhead = 1000;

type StoredFencing = Required<Pick<SavedNode, 'fencing'>> & Pick<SavedNode, 'fencingRecords'>;
type StoredState = KnownAtStart & StoredFencing;

interface StoredStateOptions {
  readonly directory: string;
  readonly store: RecordStore;
  readonly note: MemberNote;
  /** Called for damage that has not lost any data. */
  readonly complain: (text: string) => void;
}

/** @throws SystoleError if a later release wrote any of the state. */
export async function readStoredState({ directory, store, note, complain }: StoredStateOptions): Promise<StoredState> {
  const cib = await loadCib(store, complain);
  const membership = await loadMembership(directory, complain);
  const fencing = await loadFencing(store, complain);
  return { ...knownAtStart({ cib, membership, ...(await note.read()) }), ...fencing };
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

async function loadCib(store: RecordStore, complain: (text: string) => void): Promise<Found<CibRecord>> {
  const loaded = await store.load('cib');
  if (loaded.type === 'missing') return loaded;
  if (loaded.type === 'damaged') complain(loaded.message);
  const text = loaded.type === 'present' ? loaded.content : loaded.previous;
  const content = text === undefined ? undefined : readCib(text);
  if (loaded.type === 'present' && content !== undefined) return { type: 'present', content };
  if (loaded.type === 'present') complain('the CIB record is intact, but does not have the expected structure');
  return { type: 'damaged', ...(content === undefined ? {} : { previous: content }) };
}

async function loadMembership(directory: string, complain: (text: string) => void): Promise<Found<StateRecord>> {
  const { content, isDamaged, mayBeOld } = await SlotRecord.read(directory, 'membership');
  if (content === undefined) return { type: isDamaged ? 'damaged' : 'missing' };
  if (isDamaged) complain('a copy of the membership record is damaged or missing; using another one. Check the disk');
  const { format, ...record } = JSON.parse(content) as StateRecord & { readonly format?: string };
  refuseLater(format, membershipFormat, 'the membership record on disk');
  const highestNumber = record.highestNumber + (mayBeOld ? numbersAhead : 0);
  return { type: 'present', content: { ...record, highestNumber } };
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
