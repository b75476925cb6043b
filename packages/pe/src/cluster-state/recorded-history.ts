/** The raw operation history from the status section, by node name and resource name. */
import type { Cib, ResourceHistory } from '@systole/cib';

/**
 * The per-node lookup tables are built lazily: few decisions look up a history by name, and all tables together have
 * resources × nodes entries.
 */
export class RecordedHistory {
  readonly #lists = new Map<string, readonly ResourceHistory[]>();
  readonly #tables = new Map<string, ReadonlyMap<string, ResourceHistory>>();

  constructor(cib: Cib) {
    for (const { name, history } of cib.status.nodes) {
      if (name === undefined) continue;
      const before = this.#lists.get(name);
      this.#lists.set(name, before === undefined ? history : [...before, ...history]);
    }
  }

  get nodes(): Iterable<string> {
    return this.#lists.keys();
  }

  /** All histories on a node. If several have the same name, callers use only the first. */
  on(node: string): readonly ResourceHistory[] {
    return this.#lists.get(node) ?? [];
  }

  of(resource: string, node: string): ResourceHistory | undefined {
    let table = this.#tables.get(node);
    if (table === undefined) {
      table = new Map(
        this.on(node)
          .toReversed()
          .map((history) => [history.id, history]),
      );
      this.#tables.set(node, table);
    }
    return table.get(resource);
  }
}
