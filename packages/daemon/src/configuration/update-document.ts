/** Makes a YAML document equal to a value. It changes only what differs, so that comments and formatting are preserved. */
import { isDeepStrictEqual } from 'node:util';
import { skipEmptySections } from '@systole/api';
import { type Document, isCollection, isMap, isNode, isSeq, type Node, visit } from 'yaml';

type Section = Readonly<Record<string, unknown>>;
type Path = readonly (string | number)[];

const isSection = (value: unknown): value is Section =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** An undefined field is deleted. */
export function updateDocument(document: Document, after: object): void {
  update(document, [], document.toJS({ reviver: skipEmptySections }), after);
}

function update(document: Document, path: Path, before: unknown, after: unknown): void {
  if (isDeepStrictEqual(before, after)) return;
  const node = path.length === 0 ? document.contents : document.getIn(path);
  if (after === undefined) document.deleteIn(path);
  else if (isMap(node) && isSection(before) && isSection(after)) {
    for (const key of new Set([...Object.keys(before), ...Object.keys(after)])) {
      // A key such as the node name 101 is a number in the document.
      const written = node.has(key) || !node.has(Number(key)) ? key : Number(key);
      update(document, [...path, written], before[key], after[key]);
    }
  } else if (isSeq(node) && Array.isArray(before) && Array.isArray(after)) {
    // Links are identified by their numbers, which default to their positions.
    const identity = (item: unknown, index: number): unknown => (isSection(item) ? (item['id'] ?? index) : item);
    const old = new Map(before.map((item, index) => [identity(item, index), [node.items[index], item]] as const));
    const kept = after.map((item, index) => old.get(identity(item, index)));
    node.items = after.map((item, index) => kept[index]?.[0] ?? newNode(document, item));
    for (const [index, item] of after.entries()) update(document, [...path, index], kept[index]?.[1] ?? item, item);
  } else if (typeof after === 'object' || isCollection(node)) {
    const [old, replacement] = [document.getIn(path, true), newNode(document, after)];
    // The commented-out lines of an empty section.
    if (isNode(old) && before === undefined) replacement.commentBefore = old.comment ?? old.commentBefore ?? null;
    document.setIn(path, replacement);
  } else document.setIn(path, after);
}

/** Lists of names and addresses take one line. */
function newNode(document: Document, value: unknown): Node {
  const node = document.createNode(value, { aliasDuplicateObjects: false });
  visit(node, { Seq: (_key, list) => void (list.flow = list.items.every((item) => !isMap(item))) });
  return node;
}
