/** Compares two configurations statement by statement. */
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
  const common = longestCommon(old, now);
  const lines: string[] = [];
  let [a, b] = [0, 0];
  for (const line of [...common, undefined]) {
    while (a < old.length && old[a] !== line) lines.push(`- ${old[a++]}`);
    while (b < now.length && now[b] !== line) lines.push(`+ ${now[b++]}`);
    if (line !== undefined) lines.push(`  ${line}`);
    a += 1;
    b += 1;
  }
  return lines;
}

/** Longest common subsequence. Statements are short, so the quadratic algorithm is fast enough. */
function longestCommon(a: readonly string[], b: readonly string[]): readonly string[] {
  const lengths = Array.from({ length: a.length + 1 }, () => Array.from(b, () => 0));
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      const row = lengths[i] ?? [];
      row[j] = a[i] === b[j] ? (lengths[i + 1]?.[j + 1] ?? 0) + 1 : Math.max(lengths[i + 1]?.[j] ?? 0, row[j + 1] ?? 0);
    }
  }
  const result: string[] = [];
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    if (a[i] === b[j]) {
      result.push(a[i] ?? '');
      i += 1;
      j += 1;
    } else if ((lengths[i + 1]?.[j] ?? 0) >= (lengths[i]?.[j + 1] ?? 0)) i += 1;
    else j += 1;
  }
  return result;
}
