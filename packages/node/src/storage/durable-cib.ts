/**
 * Persists the CIB. Every write is a complete record: the current state plus the durable entries that were received but
 * not yet delivered. No log is needed, and after a crash the disk has either the old record or the new one.
 *
 * An entry may be stored only on top of the state that its view agreed on, and waits until then. Otherwise a member
 * that acknowledged the entry without having its base would be counted as able to restore the change.
 */
import { type Cib, emptyCib, Replica, type ReplicaState } from '@systole/cib';
import {
  checkMessage,
  recordSuperseded,
  compareRanks,
  type Controller,
  persistentNodeStates,
  type Rank,
  rankIn,
  authorOf,
} from '@systole/crm';
import { type EngineEffect, type EngineInput, noGeneration } from '@systole/messaging';
import { cibFormat, type CibRecord, type NodeEffect, type StoredEntry } from '../context/contract.ts';

type StoreDurable = Extract<EngineEffect, { type: 'storeDurable' }>;

/** The controller's state that a record is made from. */
export type CibSource = Pick<Controller, 'replica' | 'rank' | 'rankOfChange' | 'lastCommit'>;

export class DurableCib {
  readonly #nextToken: () => number;
  readonly #emit: (effect: NodeEffect) => void;
  readonly #source: CibSource;
  #entries: readonly StoredEntry[] = [];
  #waiting: StoreDurable[] = [];
  #agreedView: number | undefined;
  readonly #asked = new Map<number, StoreDurable | undefined>();
  /** Entries whose record could not be written, by the token of the attempt. */
  readonly #unwritten = new Map<number, StoreDurable>();
  generation = noGeneration;

  constructor(nextToken: () => number, emit: (effect: NodeEffect) => void, source: CibSource) {
    this.#source = source;
    this.#nextToken = nextToken;
    this.#emit = emit;
  }

  /**
   * Resets for a new view, whose state is not agreed yet. Undelivered entries of the old view will never be delivered.
   */
  viewEnded(): void {
    this.#agreedView = undefined;
    this.#waiting = [];
    this.#entries = [];
    this.#unwritten.clear();
  }

  /** Saves the CIB that the members have agreed on, followed by the entries that were waiting for it. */
  agreed(view: number): void {
    this.#agreedView = view;
    this.save();
    for (const entry of this.#waiting.splice(0)) this.store(entry);
  }

  store(entry: StoreDurable): void {
    if (this.#agreedView !== entry.view.number) {
      this.#waiting.push(entry);
      return;
    }
    const { term } = this.#source.rankOfChange;
    const stored: StoredEntry = {
      view: entry.view.number,
      sequence: entry.sequence,
      message: decoded(entry),
      ...(term === undefined ? {} : { term }),
    };
    this.#entries = [...this.#entries, stored].toSorted((a, b) => a.view - b.view || a.sequence - b.sequence);
    this.save(entry);
  }

  /** Discards the entries up to this position, since they are now part of the state. */
  delivered({ view, sequence }: { readonly view: number; readonly sequence: number }): void {
    if (this.#entries.length === 0) return;
    this.#entries = this.#entries.filter(
      (entry) => entry.view > view || (entry.view === view && entry.sequence > sequence),
    );
  }

  /** Handles the result of a write and returns the inputs for messaging. */
  saved(token: number, isOk: boolean): readonly EngineInput[] {
    const entry = this.#asked.get(token);
    this.#asked.delete(token);
    if (entry !== undefined) this.#unwritten.set(token, entry);
    if (!isOk) return entry === undefined ? [] : [persisted(entry, false)];
    // Every record is complete, so this one also contains the entries of earlier failed writes.
    const written = [...this.#unwritten].filter(([attempt]) => attempt <= token);
    for (const [attempt] of written) this.#unwritten.delete(attempt);
    return written.map(([, each]) => persisted(each, true));
  }

  /** Saves the current state, and returns the save's token. `entry` is acknowledged once that save has succeeded. */
  save(entry?: StoreDurable): number {
    const token = this.#nextToken();
    this.#asked.set(token, entry);
    const { replica, rank, lastCommit } = this.#source;
    const record: CibRecord = {
      format: cibFormat,
      ...rank,
      ...generationToStore(rank, this.generation),
      replica: { cib: withoutVoid(replica.cib, this.#entries.length > 0), records: replica.state.records },
      entries: this.#entries,
      ...(lastCommit === undefined ? {} : { lastCommit }),
    };
    this.#emit({ type: 'saveCib', token, record });
    return token;
  }
}

/** A CIB belongs to a generation only once it comes from a quorate view. */
export const generationToStore = ({ lineage }: Rank, generation: number): Pick<CibRecord, 'generation'> =>
  lineage === 0 || generation === noGeneration ? {} : { generation };

const persisted = ({ view, sequence }: StoreDurable, ok: boolean): EngineInput => ({
  type: 'persisted',
  view,
  sequence,
  ok,
});

const decoder = new TextDecoder();

/** Decodes a durable entry. Bodies are authenticated, so invalid JSON can only be a bug in a peer. */
function decoded(entry: { readonly body: Uint8Array }): unknown {
  try {
    const envelope = JSON.parse(decoder.decode(entry.body)) as { readonly message?: unknown };
    return envelope.message;
  } catch {
    return undefined;
  }
}

/**
 * Removes the node status that is invalid after a restart. Resources left running, tickets and the configuration are
 * kept.
 */
const withoutVoid = (cib: Cib, hasPendingChanges = false): Cib => ({
  ...cib,
  status: { ...cib.status, nodes: persistentNodeStates(cib, hasPendingChanges) },
});

/** Rebuilds the state from a record by applying its entries, and returns it with the rank reached. */
export function restored(record: CibRecord | undefined): (Rank & { readonly state: ReplicaState }) | undefined {
  if (record === undefined) return undefined;
  const replica = new Replica((record.replica as ReplicaState | undefined) ?? { cib: emptyCib, records: [] });
  for (const { message } of record.entries) {
    const checked = checkMessage(message);
    if (checked.ok && checked.value.type === 'gaveWay') recordSuperseded(replica, checked.value);
    if (!checked.ok || checked.value.type !== 'change') continue;
    const { change, ifEpoch } = checked.value;
    if (ifEpoch !== undefined && ifEpoch !== replica.cib.version.epoch) continue;
    // A conflicting change is rejected here, exactly as every member rejected it on delivery.
    replica.accept(change, authorOf(checked.value));
  }
  const state = record.entries.length === 0 ? replica.state : { ...replica.state, cib: withoutVoid(replica.cib) };
  return { state, ...rankOf(record) };
}

/** A record's rank. Entries count, because each was sent in a quorate view and stored on top of its CIB. */
export const rankOf = (record: CibRecord): Rank =>
  record.entries
    .map((entry) => rankIn({ ...entry, lineage: entry.view }))
    .reduce((highest, rank) => (compareRanks(rank, highest) > 0 ? rank : highest), rankIn(record));
