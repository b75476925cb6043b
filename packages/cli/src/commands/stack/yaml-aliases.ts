/** Resolves the aliases of a YAML document in one pass. The library searches the whole document for each of them. */
import { type Alias, type Document, isAlias, isCollection, isPair, isScalar, isSeq, type Node, visit } from 'yaml';

export interface Size {
  readonly values: number;
  readonly characters: number;
}

/** Replaces each alias with the node of its anchor. Returns those that have no anchor, or are inside their own. */
export function resolveAliases(document: Document): readonly { readonly alias: Alias; readonly isCircular: boolean }[] {
  const anchors = new Map<string, Node>();
  const unresolved: { alias: Alias; isCircular: boolean }[] = [];
  visit(document, {
    Node: (key, node, path) => {
      if (!isAlias(node)) return void (node.anchor !== undefined && anchors.set(node.anchor, node));
      const [target, parent] = [anchors.get(node.source), path.at(-1)];
      if (target === undefined || path.includes(target))
        unresolved.push({ alias: node, isCircular: target !== undefined });
      // Returning the target would make the library visit it again, as often as it is repeated.
      else if (isSeq(parent) && typeof key === 'number') parent.items[key] = target;
      else if (isPair(parent) && key === 'value') parent.value = target;
      return undefined;
    },
  });
  return unresolved;
}

/** The size of a node if each alias were written out. */
export function expandedSize(node: unknown, known = new Map<unknown, Size>()): Size {
  if (isScalar(node)) return { values: 1, characters: node.source?.length ?? 0 };
  const children = isPair(node) ? [node.key, node.value] : isCollection(node) ? node.items : [];
  return known.getOrInsertComputed(node, () =>
    children
      .map((child) => expandedSize(child, known))
      .reduce((sum, one) => ({ values: sum.values + one.values, characters: sum.characters + one.characters }), {
        values: isPair(node) ? 0 : 1,
        characters: 0,
      }),
  );
}
