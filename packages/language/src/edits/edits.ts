/** Edits that change single values, the standby of nodes, and cluster-wide maintenance mode. */
import type { Draft } from '../draft/draft.ts';
import { defaultSetIds, type Item } from '../model/items.ts';
import { didYouMean } from '../text/suggest.ts';
import { hasField, readValues, type ValueField, withValue } from '../model/values.ts';
import { nodeItem } from './find.ts';
import type { AttributeUpdate } from './operation.ts';
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';

/** Sets a value or, if `value` is undefined, deletes one that exists. */
export function assignValue(
  draft: Draft,
  item: Item,
  field: ValueField,
  name: string,
  value: string | undefined,
): void {
  if (!hasField(item, field)) throw new SystoleError('refused', `${item.id} is a ${item.kind}; it has no ${field}`);
  const values = readValues(item, field);
  if (value === undefined && !values.has(name))
    throw new SystoleError('notFound', `${item.id} has no ${name}${didYouMean(name, values.keys())}`);
  draft.update(withValue(item, field, name, value));
}

export function setNodeAttribute(
  draft: Draft,
  nodes: readonly string[],
  name: 'standby' | 'maintenance',
  value: string | undefined,
): void {
  for (const node of nodes) draft.update(withValue(nodeItem(draft, node), 'attributes', name, value));
}

/** Splits the arguments of `node standby`. With `reboot`, standby ends when the node leaves the cluster. */
export function standbyArguments(args: readonly string[]): {
  readonly names: readonly string[];
  readonly isTransient: boolean;
} {
  const last = args.at(-1);
  return { names: last === 'reboot' || last === 'forever' ? args.slice(0, -1) : args, isTransient: last === 'reboot' };
}

export function beginStandby(draft: Draft, nodes: readonly string[], isTransient: boolean): readonly AttributeUpdate[] {
  if (isTransient) return nodes.map((node) => ({ node, values: { standby: 'on' } }));
  setNodeAttribute(draft, nodes, 'standby', 'on');
  return [];
}

/** Ends both kinds of standby. */
export function endStandby(draft: Draft, nodes: readonly string[], status: Cib['status']): readonly AttributeUpdate[] {
  setNodeAttribute(draft, nodes, 'standby', undefined);
  return status.nodes
    .filter(({ transientAttributes }) =>
      transientAttributes.some(({ pairs }) => pairs.some(({ name }) => name === 'standby')),
    )
    .map(({ id, name = id }) => ({ node: name, values: { standby: null } }))
    .filter(({ node }) => nodes.includes(node));
}

/** Turns cluster-wide maintenance mode on or off. */
export function setMaintenance(draft: Draft, isOn: boolean): void {
  setProperty(draft, 'maintenance-mode', String(isOn));
}

export function setProperty(draft: Draft, name: string, value: string): void {
  const id = defaultSetIds.options;
  draft.add({ kind: 'options', id, value: { id, pairs: [{ name, value }] } });
}
