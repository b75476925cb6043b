/** Snapshots for rolling a draft back to its state before an edit. */
import type { Item } from '../model/items.ts';

/**
 * The rollback data: a journal of the previous value of each key written since, or a full copy if a journal is not
 * sufficient.
 */
export interface Snapshot {
  readonly journal: (readonly [key: string, before: Item | undefined])[];
  /** Keys that were first marked as new or changed after the snapshot. */
  readonly added: string[];
  readonly remarks: number;
  copy?: { readonly items: Map<string, Item>; readonly fresh: Set<string> };
}

/** Reverts the journalled writes, newest first. */
export function undo(items: Map<string, Item>, journal: Snapshot['journal']): void {
  for (const [key, before] of journal.toReversed()) {
    if (before === undefined) items.delete(key);
    else items.set(key, before);
  }
}
