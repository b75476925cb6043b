/** Keeps the `self-healing` resource default, which `cluster init` sets, when a file that omits it is loaded. */
import type { Draft } from './draft.ts';
import type { Item, ItemOf, OptionsKind } from '../model/items.ts';

const name = 'self-healing';

const isPlainDefaults = (item: Item): item is ItemOf<OptionsKind> =>
  item.kind === 'resourceDefaults' && item.value.rule === undefined && item.value.idRef === undefined;

const settingIn = (items: readonly Item[]): ItemOf<OptionsKind> | undefined =>
  items.filter(isPlainDefaults).find(({ value }) => value.pairs.some((pair) => pair.name === name));

/** `before` are the items that the draft had before `file` was loaded into it. */
export function keepSelfHealing(draft: Draft, before: readonly Item[], file: readonly Item[]): void {
  const old = settingIn(before);
  if (old === undefined) return;
  const sets = draft.items.filter(isPlainDefaults);
  const same = sets.find(({ id }) => id === old.id);
  if (settingIn(sets) === undefined) {
    const id = draft.items.some((item) => item.id === old.id) ? `${old.id}-kept` : old.id;
    const set = same ?? sets[0] ?? { ...old, id, value: { id, pairs: [] } };
    const kept = old.value.pairs.filter((pair) => pair.name === name);
    draft.update({ ...set, value: { ...set.value, pairs: [...set.value.pairs, ...kept] } });
  } else if (same !== undefined && (settingIn(file) ?? old).id !== old.id) {
    // The old value must not take precedence over the one that the file has in another set.
    draft.update({ ...same, value: { ...same.value, pairs: same.value.pairs.filter((pair) => pair.name !== name) } });
  }
}
