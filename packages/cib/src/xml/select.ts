/** Queries of an XML document by XPath, answered as text. */
import { fail, ok, type Result } from '@systole/kernel';
import { parseTree } from './tree.ts';
import { type Output, writeXml } from './writer.ts';
import { selectNodes } from './xpath.ts';

/** The selected elements as XML, in document order. */
export function selectXml(xml: string, expression: string): Result<readonly string[], string> {
  const root = parseTree(xml);
  if (!root.ok) return fail(root.error.message);
  const selected = selectNodes(root.value, expression);
  return selected.ok ? ok(selected.value.map((element) => writeXml(element))) : selected;
}

/** The step that leads to an element from its parent: its name, and its id if it has one. */
export const stepTo = ({ name, attributes: { id } }: Output): string =>
  `/${name}${id === undefined ? '' : `[@id='${id}']`}`;

/** The absolute path of every element of a tree. */
export function pathsIn(root: Output): ReadonlyMap<Output, string> {
  const paths = new Map<Output, string>();
  const visit = (element: Output, parentPath: string): void => {
    const path = parentPath + stepTo(element);
    paths.set(element, path);
    for (const child of element.children ?? []) visit(child, path);
  };
  visit(root, '');
  return paths;
}
