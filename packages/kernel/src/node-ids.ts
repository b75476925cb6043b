/**
 * Node ids. The wire protocol identifies a node by a 16-bit id, operators by its name. All nodes must agree on the ids
 * without coordination, even if their node lists differ, so an id is a hash of the name alone.
 *
 * The index in the node list would not be safe: two lists with a different order or length would assign one id to two
 * nodes, which would then mistake each other's datagrams for their own.
 */
import type { NodeId } from './quorum-memory.ts';
import { fail, ok, type Result } from './result.ts';

/** FNV-1a over the name's UTF-16 code units, folded to 1 … 65535. */
export function nodeIdOf(name: string): NodeId {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at++) {
    const unit = name.charCodeAt(at);
    hash = Math.imul(hash ^ (unit & 0xff), 0x01000193) >>> 0;
    hash = Math.imul(hash ^ (unit >>> 8), 0x01000193) >>> 0;
  }
  return (((hash >>> 16) ^ (hash & 0xffff)) % 65_535) + 1;
}

/** Maps node names to ids and back. Fails on a duplicate name or an id collision (probability 1 in 65 535). */
export class NodeIds {
  readonly #names = new Map<NodeId, string>();
  readonly #ids = new Map<string, NodeId>();

  private constructor(names: readonly string[]) {
    for (const name of names) {
      this.#names.set(nodeIdOf(name), name);
      this.#ids.set(name, nodeIdOf(name));
    }
  }

  static of(names: readonly string[]): Result<NodeIds, string> {
    for (const [index, name] of names.entries()) {
      const twin = names.findIndex((other) => nodeIdOf(other) === nodeIdOf(name));
      if (twin === index) continue;
      const other = names[twin] ?? '';
      return other === name
        ? fail(`two nodes have the name ${name}; node names must be unique`)
        : fail(`the names ${other} and ${name} hash to the same node id; rename one of them`);
    }
    return ok(new NodeIds(names));
  }

  get all(): readonly NodeId[] {
    return [...this.#names.keys()].toSorted((a, b) => a - b);
  }

  id(name: string): NodeId | undefined {
    return this.#ids.get(name);
  }

  name(id: NodeId): string | undefined {
    return this.#names.get(id);
  }

  has(name: string): boolean {
    return this.#ids.has(name);
  }

  get names(): readonly string[] {
    return [...this.#ids.keys()];
  }
}
