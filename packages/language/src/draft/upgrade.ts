/**
 * Replaces deprecated names and values with current ones, without changing behaviour. Roles in constraints and
 * operations need no upgrade, because the parser already converts them.
 */
import { type AttributeSet, clusterOptions, type OptionTable, resourceMeta } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { Item } from '../model/items.ts';
import { mapList, mapSets, type SetKind, withFields } from '../model/walk.ts';

const currentNames = (table: OptionTable): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(table).flatMap(([name, { formerNames = [] }]) => formerNames.map((former) => [former, name])),
  );

const metaNames = currentNames(resourceMeta);

const roles: Readonly<Record<string, string>> = { master: 'Promoted', slave: 'Unpromoted' };

const namesOf: Partial<Readonly<Record<SetKind, Readonly<Record<string, string>>>>> = {
  options: currentNames(clusterOptions),
  meta: metaNames,
  resourceDefaults: metaNames,
};

export interface Upgraded {
  readonly item: Item;
  /** A description of each replacement, prefixed with the item's ID. */
  readonly changes: readonly string[];
}

export function upgradeItem(item: Item): Upgraded {
  const changes: string[] = [];
  const upgraded = mapSets(item, (set, kind) => {
    const names = namesOf[kind];
    return names === undefined ? set : upgradeSet(set, names, (text) => changes.push(`${item.id}: ${text}`));
  });
  return { item: changes.length === 0 ? item : upgraded, changes };
}

function upgradeSet(
  set: AttributeSet,
  names: Readonly<Record<string, string>>,
  report: (text: string) => void,
): AttributeSet {
  const present = new Set(set.pairs.map(({ name }) => name));
  const kept = set.pairs.filter(({ name = '' }) => {
    const now = names[name];
    if (now === undefined || !present.has(now)) return true;
    report(`${name} is removed, because ${now} is also set and takes precedence`);
    return false;
  });
  const pairs = mapList(kept, (pair) => {
    const name = pair.name === undefined ? undefined : names[pair.name];
    const value = pair.name === 'target-role' ? roles[pair.value?.toLowerCase() ?? ''] : undefined;
    if (name !== undefined) report(`${pair.name} is renamed to ${name}`);
    if (value !== undefined) report(`${pair.value} is renamed to ${value}`);
    if (name === undefined && value === undefined) return pair;
    return { ...pair, ...defined({ name, value }) };
  });
  return withFields(set, { pairs });
}
