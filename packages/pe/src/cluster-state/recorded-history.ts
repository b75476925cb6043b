/** The status as it is recorded, by the node's name and by the resource's name in the history. */
import type { Cib, ResourceHistory } from '@systole/cib';

/** Few decisions look for a history by its name, and a table of them all is as large as resources times nodes. */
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

  /** Of several with one name only the first counts. */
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
