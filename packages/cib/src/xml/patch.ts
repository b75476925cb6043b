/** Pacemaker's XML patch format, version 2: what `crm_diff` writes and `cibadmin --patch` reads. */
import type { Element } from './element.ts';
import { stepTo } from './select.ts';
import type { Output } from './writer.ts';

const node = (name: string, attributes: Output['attributes'], children: readonly Output[] = []): Output => ({
  name,
  attributes,
  children,
});

/** The `<change>` elements that turn one document into the other: deletions first, then the rest in document order. */
export function patchChanges(before: Element, after: Element): readonly Output[] {
  const deletions: Output[] = [];
  const changes: Output[] = [];
  const compare = (old: Element, now: Element, path: string): void => {
    const attributes = attributeChanges(old, now);
    if (attributes.length > 0) {
      const result = node('change-result', {}, [node(now.name, now.attributes)]);
      changes.push(node('change', { operation: 'modify', path }, [node('change-list', {}, attributes), result]));
    }
    const partners = pairChildren(old, now);
    const kept = new Set(partners.values());
    for (const child of old.children) {
      if (!kept.has(child)) deletions.push(node('change', { operation: 'delete', path: path + stepTo(child) }));
    }
    // The order of the children while the patch is being applied.
    const order = old.children.filter((child) => kept.has(child));
    for (const [index, child] of now.children.entries()) {
      const partner = partners.get(child);
      const position = String(index);
      if (partner === undefined) {
        order.splice(index, 0, child);
        changes.push(node('change', { operation: 'create', path, position }, [child]));
        continue;
      }
      compare(partner, child, path + stepTo(child));
      if (order[index] === partner) continue;
      order.splice(index, 0, ...order.splice(order.indexOf(partner), 1));
      changes.push(node('change', { operation: 'move', path: path + stepTo(child), position }));
    }
  };
  compare(before, after, stepTo(before));
  return [...deletions, ...changes];
}

function attributeChanges({ attributes: old }: Element, { attributes: now }: Element): readonly Output[] {
  return [
    ...Object.entries(now)
      .filter(([name, value]) => old[name] !== value)
      .map(([name, value]) => node('change-attr', { name, operation: 'set', value })),
    ...Object.keys(old)
      .filter((name) => now[name] === undefined)
      .map((name) => node('change-attr', { name, operation: 'unset' })),
  ];
}

/** Maps each new child to the old one that it continues. A child that a path cannot edit in place is deleted and created again. */
function pairChildren(old: Element, now: Element): ReadonlyMap<Element, Element> {
  const candidates = Map.groupBy(old.children, stepTo);
  const partners = new Map<Element, Element>();
  for (const child of now.children) {
    const partner = candidates.get(stepTo(child))?.shift();
    if (partner !== undefined && isEditable(partner, child)) partners.set(child, partner);
  }
  return partners;
}

/** Paths cannot tell apart siblings without ids, such as references, and we do not record the positions of comments. */
function isEditable(old: Element, now: Element): boolean {
  if (old.attributes['id'] === undefined) return true;
  const isAmbiguous = ({ children }: Element): boolean => new Set(children.map(stepTo)).size < children.length;
  if (old.comments.join('\n') !== now.comments.join('\n')) return false;
  const content = (element: Element): string =>
    JSON.stringify(element, (key, value: unknown) => (key === 'line' ? 0 : value));
  return (!isAmbiguous(old) && !isAmbiguous(now)) || content(old) === content(now);
}

/** An element that is waiting for its place among the children of `parent`. */
interface Insertion {
  readonly parent: Element;
  readonly child: Element;
  readonly position: number;
}

/** Edits the target of a `<change>`. Returns the insertions that remain, an error, or undefined if it does not apply. */
type Editor = (
  change: Element,
  target: Element,
  parent: Element | undefined,
) => readonly Insertion[] | string | undefined;

const insertions = ({ attributes }: Element, parent: Element, children: readonly Element[]): readonly Insertion[] =>
  children.map((child) => ({ parent, child, position: Number(attributes['position'] ?? Infinity) }));

const editors: ReadonlyMap<string | undefined, Editor> = new Map<string, Editor>([
  ['create', (change, target) => insertions(change, target, change.children)],
  ['move', (change, target, parent) => parent && insertions(change, parent, [target])],
  ['delete', (_change, target, parent) => parent && detach(parent, target)],
  ['modify', replaceAttributes],
]);

function detach(parent: Element, child: Element): readonly [] {
  parent.children = parent.children.filter((other) => other !== child);
  return [];
}

function replaceAttributes(change: Element, target: Element): readonly [] | string {
  const result = change.children.find(({ name }) => name === 'change-result')?.children[0];
  if (result === undefined) return `the change of ${change.attributes['path']} has no <change-result>`;
  target.attributes = result.attributes;
  return [];
}

function applyChange(root: Element, change: Element): readonly Insertion[] | string {
  const { operation, path = '' } = change.attributes;
  const [target, parent] = resolve(root, path);
  if (target === undefined) return operation === 'delete' ? [] : `${path} does not exist`;
  return editors.get(operation)?.(change, target, parent) ?? `cannot ${operation} ${path}`;
}

/**
 * Applies a patch in place. Returns an error message if it does not fit; `root` must then be discarded. Paths refer to
 * the old document and positions to the new one, so elements are inserted last, from left to right.
 */
export function applyPatch(root: Element, patch: Element): string | undefined {
  const results = patch.children.filter(({ name }) => name === 'change').map((change) => applyChange(root, change));
  const error = results.find((result) => typeof result === 'string');
  if (error !== undefined) return error;
  const waiting = results.filter((result) => typeof result !== 'string').flat();
  for (const { parent, child } of waiting) detach(parent, child);
  for (const { parent, child, position } of waiting.toSorted((a, b) => a.position - b.position)) {
    // A patch may move the same element twice.
    detach(parent, child);
    parent.children.splice(position, 0, child);
  }
  return undefined;
}

/** The element at a path, and its parent. */
function resolve(root: Element, path: string): readonly [element?: Element | undefined, parent?: Element | undefined] {
  let element: Element | undefined;
  let parent: Element | undefined;
  for (const [, name, id] of path.matchAll(/\/([^/[]+)(?:\[@id='([^']*)'\])?/g)) {
    parent = element;
    const candidates: readonly Element[] = parent?.children ?? [root];
    element = candidates.find((one) => one.name === name && (id === undefined || one.attributes['id'] === id));
    if (element === undefined) return [];
  }
  return [element, parent];
}
