/** One value of an item: read, set, removed. A value goes into all sets that have it and always apply, else into the first of these. */
import { type AttributeSet, byPrecedence } from '@systole/cib';
import type { Item } from './items.ts';

export type ValueField = 'meta' | 'parameters' | 'utilization' | 'attributes';

const setsOf = (item: Item, field: ValueField): readonly AttributeSet[] =>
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
export function readValues(item: Item, field: ValueField): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  const sets = setsOf(item, field).filter(({ rule }) => rule === undefined);
  for (const set of byPrecedence(sets)) {
    for (const { name, value } of set.pairs)
      if (name !== undefined && value !== undefined && !values.has(name)) values.set(name, value);
  }
  return values;
}

/** With the value, or without it if `value` is undefined. */
export function withValue(item: Item, field: ValueField, name: string, value: string | undefined): Item {
  const sets = setsOf(item, field);
  const changed = value === undefined ? without(sets, name) : having(sets, name, value);
  return { ...item, value: { ...(item.value as object), [field]: changed } } as unknown as Item;
}

const without = (sets: readonly AttributeSet[], name: string): readonly AttributeSet[] =>
  sets
    .map((set) => (set.rule === undefined ? { ...set, pairs: set.pairs.filter((pair) => pair.name !== name) } : set))
    .filter((set) => set.pairs.length > 0 || set.rule !== undefined || set.idRef !== undefined);

function having(sets: readonly AttributeSet[], name: string, value: string): readonly AttributeSet[] {
  const isThere = (set: AttributeSet): boolean =>
    set.rule === undefined && set.pairs.some((pair) => pair.name === name);
  const changed = sets.map((set) =>
    isThere(set) ? { ...set, pairs: set.pairs.map((pair) => (pair.name === name ? { ...pair, value } : pair)) } : set,
  );
  // A set that is another's may have the name, too. Of equal sets the later counts.
  const from = sets.findLastIndex(({ idRef }) => idRef !== undefined) + 1;
  if (sets.slice(from).some(isThere)) return changed;
  const at = sets.findIndex((set, index) => index >= from && set.rule === undefined);
  const set = sets[at];
  if (set === undefined) return [...changed, { pairs: [{ name, value }] }];
  return changed.with(at, { ...set, pairs: [...set.pairs, { name, value }] });
}
