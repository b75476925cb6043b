/** Stores the items of a draft by key, with snapshot and rollback. `remarks` collects the side effects of edits. */
import { inheritIds } from '../model/ids.ts';
import { type Item, keyOf, membersOf } from '../model/items.ts';
import { LanguageProblem, type Place } from '../text/problem.ts';
import { type Snapshot, undo } from './snapshot.ts';
import { didYouMean } from '../text/suggest.ts';

export class ItemStore {
  #items: Map<string, Item>;
  /** Keys of new or changed items, whose nested elements may still need IDs. */
  #fresh = new Set<string>();
  /** Maps each member to its container. Built lazily. */
  #containers: Map<string, string> | undefined;
  readonly remarks: string[] = [];
  #snapshot: Snapshot | undefined;

  constructor(items: readonly Item[]) {
    this.#items = new Map(items.map((item) => [keyOf(item.kind, item.id), item]));
  }

  get items(): readonly Item[] {
    return [...this.#items.values()];
  }

  get names(): readonly string[] {
    return this.items.map((item) => item.id);
  }

  get(key: string): Item | undefined {
    return this.#items.get(key);
  }

  isFresh(item: Item): boolean {
    return this.#fresh.has(keyOf(item.kind, item.id));
  }

  /** Finds an item by ID. A node matches only if no other item has that ID. */
  find(id: string): Item | undefined {
    return this.#items.get(id) ?? this.#items.get(keyOf('node', id));
  }

  /** @throws LanguageProblem, suggesting the closest ID. */
  need(id: string, place?: Place): Item {
    const item = this.find(id);
    if (item !== undefined) return item;
    const near = didYouMean(id, this.names);
    throw new LanguageProblem(`"${id}" does not exist${near}`, { place, code: 'notFound' });
  }

  containerOf(id: string): Item | undefined {
    this.#containers ??= new Map(
      this.items.flatMap((item) => membersOf(item).map((member) => [member, item.id] as const)),
    );
    const container = this.#containers.get(id);
    return container === undefined ? undefined : this.#items.get(container);
  }

  /** Returns an independent copy. */
  copy(): ItemStore {
    const other = new ItemStore(this.items);
    other.#fresh = new Set(this.#fresh);
    other.remarks.push(...this.remarks);
    return other;
  }

  /** Starts a snapshot, replacing any previous one. This is cheap, because only subsequent changes are journalled. */
  snapshot(): Snapshot {
    this.#snapshot = { journal: [], added: [], remarks: this.remarks.length };
    return this.#snapshot;
  }

  /** Rolls back to the most recent snapshot. */
  restore(snapshot: Snapshot): void {
    if (snapshot.copy !== undefined) {
      this.#items = snapshot.copy.items;
      this.#fresh = snapshot.copy.fresh;
    } else {
      undo(this.#items, snapshot.journal);
      for (const key of snapshot.added) this.#fresh.delete(key);
    }
    this.#containers = undefined;
    this.remarks.length = snapshot.remarks;
    this.#snapshot = undefined;
  }

  /**
   * Switches the snapshot to a full copy. Called before changes that the journal cannot undo because they reorder
   * items.
   */
  #keepCopy(): void {
    const snapshot = this.#snapshot;
    if (snapshot === undefined || snapshot.copy !== undefined) return;
    const items = new Map(this.#items);
    undo(items, snapshot.journal);
    const fresh = new Set(this.#fresh);
    for (const key of snapshot.added) fresh.delete(key);
    snapshot.copy = { items, fresh };
  }

  /** Stores an item. If it replaces `before`, it inherits that item's nested IDs. */
  put(item: Item, before?: Item): void {
    const key = keyOf(item.kind, item.id);
    const snapshot = this.#snapshot;
    if (snapshot !== undefined && snapshot.copy === undefined) {
      snapshot.journal.push([key, this.#items.get(key)]);
      if (!this.#fresh.has(key)) snapshot.added.push(key);
    }
    this.#items.set(key, before === undefined ? item : inheritIds(before, item));
    this.#fresh.add(key);
    this.#containers = undefined;
  }

  drop(key: string): void {
    this.#keepCopy();
    this.#items.delete(key);
    this.#fresh.delete(key);
    this.#containers = undefined;
  }

  /** Removes all items for which `wanted` returns false. */
  keep(wanted: (item: Item) => boolean): void {
    this.#keepCopy();
    this.#items = new Map([...this.#items].filter(([, item]) => wanted(item)));
    this.#containers = undefined;
  }

  /**
   * Replaces an item with one that has a different ID, at the same position, so that the order of resources is
   * preserved.
   */
  substitute(item: Item, other: Item): void {
    this.#keepCopy();
    this.#items = new Map([...this.#items].map(([key, each]) => (each === item ? [other.id, other] : [key, each])));
    this.#fresh.add(other.id);
    this.#containers = undefined;
  }
}
