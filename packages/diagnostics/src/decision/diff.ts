/** Compares two configurations statement by statement. */
import { diff } from 'node:util';
import { changedPlaces, hidden, isEqual, type Json, type Mask, maskSecrets } from '@systole/cib';
import { byKey, type Item, wordOf } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';

/**
 * Returns a diff with `-` for removed and `+` for added lines, omitting unchanged statements; empty if there are no
 * differences. Secrets are masked, and one that replaces another is shown as `******NEW`.
 */
export function diffItems(before: readonly Item[], after: readonly Item[]): string {
  const old = byKey(before);
  const now = byKey(after);
  const lines: string[] = [];
  const print = (item: Item, all: readonly Item[], mask?: Mask): string => printItems([maskSecrets(item, mask)], all);
  for (const [key, item] of old) {
    const next = now.get(key);
    if (next === undefined) lines.push(...prefixed('-', print(item, before)));
    else if (JSON.stringify(next.value) !== JSON.stringify(item.value))
      lines.push(...changed(print(item, before), print(next, after, markingReplaced(item, next))));
  }
  for (const [key, item] of now) if (!old.has(key)) lines.push(...prefixed('+', print(item, after)));
  return lines.length === 0 ? '' : `${lines.join('\n')}\n`;
}

/** Marks the secrets of `after` that `before` does not have in the same place. */
function markingReplaced(before: Item, after: Item): Mask {
  const replaced = new Set(changedPlaces(after, before));
  let index = -1;
  return () => (replaced.has((index += 1)) ? `${hidden}NEW` : hidden);
}

export interface StatementChange {
  readonly change: 'added' | 'changed' | 'removed';
  /** The statement's keyword, such as `primitive`. */
  readonly kind: string;
  readonly id: string;
}

export function changedStatements(before: readonly Item[], after: readonly Item[]): readonly StatementChange[] {
  const old = byKey(before);
  const now = byKey(after);
  return [...new Map([...old, ...now])].flatMap(([key, item]): readonly StatementChange[] => {
    const about = { kind: wordOf(item), id: item.id };
    if (!now.has(key)) return [{ change: 'removed', ...about }];
    if (!old.has(key)) return [{ change: 'added', ...about }];
    return isEqual(old.get(key)?.value as unknown as Json, item.value as unknown as Json)
      ? []
      : [{ change: 'changed', ...about }];
  });
}

const prefixed = (sign: string, text: string): readonly string[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => `${sign} ${line}`);

/** Diffs one statement line by line. Common lines are included as context. */
function changed(before: string, after: string): readonly string[] {
  const clean = (text: string): string[] =>
    text
      .trimEnd()
      .split('\n')
      .map((line) => line.replace(/ \\$/, ''));
  const [old, now] = [clean(before), clean(after)];
  if (old.join('\n') === now.join('\n')) return [];
  return diff(old, now).map(([side, line]) => `${side === 0 ? ' ' : side === 1 ? '-' : '+'} ${line}`);
}
