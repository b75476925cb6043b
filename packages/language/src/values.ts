/** One value of an item: read, set, removed. A value goes into all sets that have it and always apply, else into the first of these. */
import { type AttributeSet, resourceMeta, unconditionalValues, withAssignment } from '@systole/cib';
import type { Item } from './items.ts';

export type ValueField = 'meta' | 'parameters' | 'utilization' | 'attributes';

export const setsOf = (item: Item, field: ValueField): readonly AttributeSet[] =>
  (item.value as unknown as Partial<Record<ValueField, readonly AttributeSet[]>>)[field] ?? [];

/** Whether items of this kind have such values. */
export const hasField = (item: Item, field: ValueField): boolean => field in (item.value as object);

/** It takes values from a set of another item. */
export const hasSharedSet = (item: Item, field: ValueField): boolean =>
  setsOf(item, field).some(({ idRef }) => idRef !== undefined);

/** The values that rules give, when they hold. */
export const valuesByRule = (item: Item, field: ValueField, name: string): readonly string[] =>
  setsOf(item, field)
    .flatMap(({ rule, pairs }) => (rule === undefined ? [] : pairs))
    .flatMap((pair) => (pair.name === name ? (pair.value ?? []) : []));

/** The value that applies always; what rules say is left out. */
export const readValue = (item: Item, field: ValueField, name: string): string | undefined =>
  readValues(item, field).get(name);

/** All values that apply always. Of several sets the same one counts as in the policy engine. */
export const readValues = (item: Item, field: ValueField): ReadonlyMap<string, string> =>
  unconditionalValues(setsOf(item, field));

/** With the value, or without it if `value` is undefined. */
export function withValue(item: Item, field: ValueField, name: string, value: string | undefined): Item {
  const sets = setsOf(item, field);
  const assigned = withAssignment(sets, { name, value, table: field === 'meta' ? resourceMeta : undefined });
  const changed = value === undefined ? assigned.filter(isNeeded) : assigned;
  return withSets(item, field, changed);
}

export const withSets = (item: Item, field: ValueField, sets: readonly AttributeSet[]): Item =>
  ({ ...item, value: { ...(item.value as object), [field]: sets } }) as unknown as Item;

const isNeeded = ({ pairs, rule, idRef }: AttributeSet): boolean =>
  pairs.length > 0 || rule !== undefined || idRef !== undefined;
