/**
 * Tracks which membership record is on disk, and decides whether this node's vote counts in a view.
 *
 * Nothing waits for a save. Instead, each record reserves the next `reservedViews` view numbers: the node may confirm
 * those views without writing again, and after a restart it assumes that it did (`membership/restart-floor.ts`). The
 * safety argument is in docs/design/decisions/0022-quorum-without-a-disk.md.
 */
import type { QuorumMemory } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { SavedRecord, StateRecord } from '../context/contract.ts';

/** A node whose disk has failed keeps its vote for this many attempts at a view. A later release must never lower it. */
export const reservedViews = 1000;

interface PendingSave {
  readonly token: number;
  readonly record: StateRecord;
  readonly done: (() => void) | undefined;
}

export class SavedRecordTracker {
  readonly #context: EngineContext;
  #onDisk: SavedRecord | undefined;
  #pending: PendingSave[] = [];
  #nextToken = 1;

  constructor(context: EngineContext, onDisk: SavedRecord | undefined) {
    this.#context = context;
    this.#onDisk = onDisk;
  }

  /** The last quorate view that is recorded on disk. */
  get lineage(): number {
    return this.#onDisk?.quorum?.lineage ?? 0;
  }

  /** Asks the host to save `record`. `done` is called when it, or a later record, is on disk. */
  save(record: StateRecord, done?: () => void): void {
    const token = this.#nextToken++;
    const save = { token, record, done };
    // A hung disk must not make the list grow: the newest record supersedes those that have no callback.
    if (this.#pending.length >= reservedViews) this.#pending = this.#pending.filter((one) => one.done !== undefined);
    this.#pending.push(save);
    this.#context.emit({ type: 'save', token, record });
  }

  /** Every record is complete, so a finished save also finishes all earlier ones. */
  saved(token: number): void {
    const finished = this.#pending.filter((save) => save.token <= token);
    this.#pending = this.#pending.filter((save) => save.token > token);
    this.#onDisk = finished.at(-1)?.record ?? this.#onDisk;
    for (const { done } of finished) done?.();
  }

  /**
   * Whether this node may confirm view `number` with `memory`. Two facts must be on disk first, because no reservation covers
   * them: that the node has ever been in a quorate view, and that an operator has forced quorum.
   */
  covers(number: number, memory: QuorumMemory): boolean {
    if (this.lineage === 0) return false;
    if (memory.base.generation > (this.#onDisk?.quorum?.base.generation ?? 0)) return false;
    return number <= (this.#onDisk?.highestNumber ?? 0) + reservedViews;
  }
}
