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

export function applyPatch(root: Element, patch: Element): string | undefined { throw new Error('REWRITE'); }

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
