/**
 * Selects items by ID, glob pattern, `type:primitive`, `tag:NAME`, `related:NAME` or `changed`. Several selectors form
 * a union; `and` between two forms their intersection.
 */
import { compilePosixRegex } from '@systole/kernel/posix-regex';
import type { Draft } from './draft.ts';
import { byKey, type Item, keyOf, membersOf, wordOf } from '../model/items.ts';
import { LanguageProblem } from '../text/problem.ts';
import { namedResources } from '@systole/cib';
import { didYouMean } from '../text/suggest.ts';

type Predicate = (item: Item) => boolean;

/** Applies the selectors from left to right. Without any, selects everything. @throws LanguageProblem */
export function selectItems(draft: Draft, words: readonly string[], before: readonly Item[]): readonly Item[] {
  const { items } = draft;
  if (words.length === 0) return items;
  let selected = new Set<Item>();
  // After `and`, the next selector chooses among the items selected so far.
  let eligible = items;
  for (const word of words) {
    if (word === 'and') {
      eligible = [...selected];
      selected = new Set();
    } else if (word !== 'or') {
      for (const item of eligible.filter(predicateOf(word, draft, before))) selected.add(item);
      eligible = items;
    }
  }
  return items.filter((item) => selected.has(item));
}

function predicateOf(word: string, draft: Draft, before: readonly Item[]): Predicate {
  if (word === 'changed') return differsFrom(before);
  const colon = word.indexOf(':');
  const name = word.slice(colon + 1);
  switch (word.slice(0, colon + 1)) {
    case 'type:':
      return (item) => wordOf(item) === name;
    case 'tag:': {
      const tag = draft.need(name);
      if (tag.kind !== 'tag') throw new LanguageProblem(`"${name}" is not a tag`, { code: 'notFound' });
      return ({ id }) => tag.value.members.includes(id);
    }
    case 'related:':
      draft.need(name);
      return (item) => item.id === name || referencesOf(item).includes(name);
    default:
      return matchesId(name, draft.items);
  }
}

function referencesOf(item: Item): readonly (string | undefined)[] {
  if (item.kind === 'constraint') return namedResources(item.value);
  if (item.kind === 'primitive') return [item.value.template];
  return item.kind === 'tag' ? item.value.members : membersOf(item);
}

/** @throws LanguageProblem if no item has the ID or matches the glob pattern. */
function matchesId(glob: string, items: readonly Item[]): Predicate {
  const source = glob
    .replace(/[\\^$.|+()[\]{}]/g, '\\$&')
    .replaceAll('?', '.')
    .replaceAll('*', '.*');
  const pattern = /[*?]/.test(glob) ? compilePosixRegex(`^${source}$`) : undefined;
  const matches: Predicate = ({ id }) => id === glob || (pattern?.ok === true && pattern.value.match(id) !== undefined);
  if (items.some(matches)) return matches;
  const ids = items.map(({ id }) => id);
  throw new LanguageProblem(`"${glob}" does not exist${didYouMean(glob, ids)}`, { code: 'notFound' });
}

function differsFrom(before: readonly Item[]): Predicate {
  const previous = byKey(before);
  return ({ kind, id, value }) => {
    const old = previous.get(keyOf(kind, id));
    return old?.kind !== kind || (old.value !== value && JSON.stringify(old.value) !== JSON.stringify(value));
  };
}

/** Returns the items that are new or modified. */
export const changedItems = (items: readonly Item[], before: readonly Item[]): readonly Item[] =>
  items.filter(differsFrom(before));
