/**
 * Records, in the state directory, which disks carry a note that this node has a watchdog. A note outlives the daemon
 * that wrote it, and peers rely on it. A run that crashes leaves its notes behind, so the next run must honour or
 * revoke them before it joins (`revoke-notes.ts`, `self-fencing.ts`).
 *
 * A note is recorded here before it is written to the disk, and removed only after it was revoked there. Whenever a run
 * is interrupted, every note on a disk is therefore on record. If either of two notes may be on the disk, the shorter
 * time is recorded.
 */
import { SystoleError } from '@systole/kernel';
import type { Loaded } from '../storage/record-store.ts';

/** The promise in a note: the time within which the node is reset. */
export interface NotedTimes {
  /** The shortest time that the note on the disk may state. */
  readonly deathS: number;
  /** The part of that time that comes from the disks' headers. Used by a run that cannot read them. */
  readonly reachS: number;
}

export interface WatchdogNote extends NotedTimes {
  /** The disk's path when the note was written. `uuid` shows whether it is still the same disk. */
  readonly disk: string;
  readonly uuid: string;
}

/** The subset of `RecordStore` that is needed here. */
export interface NoteStore {
  readonly load: (name: string) => Promise<Loaded>;
  readonly save: (name: string, content: string) => Promise<void>;
}

const recordName = 'disk-notes';

export class WatchdogNotes {
  readonly #store: NoteStore;
  #notes: readonly WatchdogNote[];
  #last: Promise<void> = Promise.resolve();

  private constructor(store: NoteStore, notes: readonly WatchdogNote[]) {
    this.#store = store;
    this.#notes = notes;
  }

  /** @throws SystoleError if the record is damaged. */
  static async load(store: NoteStore): Promise<WatchdogNotes> {
    const loaded = await store.load(recordName);
    if (loaded.type === 'missing') return new WatchdogNotes(store, []);
    if (loaded.type === 'present')
      return new WatchdogNotes(store, JSON.parse(loaded.content) as readonly WatchdogNote[]);
    const text =
      `${loaded.message}. This node no longer knows which disks have its watchdog record. Run "systole sbd status" ` +
      'on another node, and move the files disk-notes* elsewhere once no disk that this node has stopped watching shows it as "armed"';
    throw new SystoleError('refused', text);
  }

  get notes(): readonly WatchdogNote[] {
    return this.#notes;
  }

  /**
   * Resolves when the note may be written to the disk. @throws if it cannot be recorded, in which case it must not be
   * written.
   */
  willNote(disk: string, uuid: string, promised: NotedTimes | undefined): Promise<void> {
    if (promised === undefined) return this.#last.catch(() => undefined);
    const { deathS, reachS } = promised;
    return this.#enter(disk, uuid, (before) => ({ deathS: Math.min(deathS, before?.deathS ?? deathS), reachS }));
  }

  /** Records that the note is on the disk and that no other is in flight. @throws if the record cannot be written. */
  hasNoted(disk: string, uuid: string, promised: NotedTimes | undefined): Promise<void> {
    return this.#enter(disk, uuid, () => promised);
  }

  #enter(
    disk: string,
    uuid: string,
    decide: (before: NotedTimes | undefined) => NotedTimes | undefined,
  ): Promise<void> {
    const turn = this.#last
      .catch(() => undefined)
      .then(async () => {
        const isMeant = (one: WatchdogNote): boolean => one.disk === disk && one.uuid === uuid;
        const before = this.#notes.find(isMeant);
        const after = decide(before);
        if (after?.deathS === before?.deathS && after?.reachS === before?.reachS) return;
        const others = this.#notes.filter((one) => !isMeant(one));
        const notes = after === undefined ? others : [...others, { disk, uuid, ...after }];
        await this.#store.save(recordName, JSON.stringify(notes));
        this.#notes = notes;
      });
    this.#last = turn;
    return turn;
  }
}
