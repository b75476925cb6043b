/**
 * Reads, sets and removes one named value of an item. A value is written to every unconditional set that already has
 * it, or else to the first unconditional set.
 */
import { type AttributeSet, resourceMeta, unconditionalValues, withAssignment } from '@systole/cib';
import type { Item } from './items.ts';

export type ValueField = 'meta' | 'parameters' | 'utilization' | 'attributes';

export const setsOf = (item: Item, field: ValueField): readonly AttributeSet[] =>
  (item.value as unknown as Partial<Record<ValueField, readonly AttributeSet[]>>)[field] ?? [];

/** Whether items of this kind have the field. */
export const hasField = (item: Item, field: ValueField): boolean => field in (item.value as object);

/** Whether the item includes another item's set through an id-ref. */
export const hasSharedSet = (item: Item, field: ValueField): boolean =>
  setsOf(item, field).some(({ idRef }) => idRef !== undefined);

/** Returns the values of a name that depend on a rule. */
export const valuesByRule = (item: Item, field: ValueField, name: string): readonly string[] =>
  setsOf(item, field)
    .flatMap(({ rule, pairs }) => (rule === undefined ? [] : pairs))
    .flatMap((pair) => (pair.name === name ? (pair.value ?? []) : []));

/** Returns the unconditional value of a name, ignoring sets with rules. */
export const readValue = (item: Item, field: ValueField, name: string): string | undefined =>
  readValues(item, field).get(name);

/** Returns all unconditional values. Sets have the same precedence as in the policy engine. */
export const readValues = (item: Item, field: ValueField): ReadonlyMap<string, string> =>
  unconditionalValues(setsOf(item, field));

/** Sets a value, or removes it if `value` is undefined. */
export function withValue(item: Item, field: ValueField, name: string, value: string | undefined): Item {
  const sets = setsOf(item, field);
  const assigned = withAssignment(sets, { name, value, table: field === 'meta' ? resourceMeta : undefined });
  const changed = value === undefined ? assigned.filter(isNeeded) : assigned;
  return withSets(item, field, changed);
}

/** Adds an unconditional value, unless a set already has the name. */
export function withDefault(sets: readonly AttributeSet[], name: string, value: string): readonly AttributeSet[] {
  if (sets.some(({ pairs }) => pairs.some((pair) => pair.name === name))) return sets;
  const target = sets.find(({ rule, idRef }) => rule === undefined && idRef === undefined);
  if (target === undefined) return [...sets, { pairs: [{ name, value }] }];
  return sets.map((set) => (set === target ? { ...set, pairs: [...set.pairs, { name, value }] } : set));
}

export const withSets = (item: Item, field: ValueField, sets: readonly AttributeSet[]): Item =>
  ({ ...item, value: { ...(item.value as object), [field]: sets } }) as unknown as Item;

const isNeeded = ({ pairs, rule, idRef }: AttributeSet): boolean =>
  pairs.length > 0 || rule !== undefined || idRef !== undefined;
