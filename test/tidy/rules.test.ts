/** Every kind of thing that the cluster runs has a cell for each rule in `rules-table.ts`, so a new kind fails until it has its tests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { versionMetaNames } from '@systole/cib';
import { hasEffectOnValues } from '@systole/services/definition/effects';
import { type OptionKey, optionKeys, serviceOptions } from '@systole/services/definition/options';
import { expect, test } from 'vitest';
import { root } from '../support/repository.ts';
import { rules, sharedFile, table } from './rules-table.ts';

const kinds = new Set([
  ...optionKeys.flatMap((key) => serviceOptions[key].adds ?? []),
  ...Object.keys(versionMetaNames),
]);

/** These only arrange or configure what another option adds. An address has no data or output, and follows its service. */
const arrangements: readonly OptionKey[] = [
  'start-order',
  'ip',
  'read-ip',
  'stateless',
  'disk',
  'standby',
  'encrypt',
  'needs',
  'with',
];

test('an option that decides which resources exist names the kinds that it adds', () => {
  const unnamed = optionKeys.filter((key) => !hasEffectOnValues(key) && serviceOptions[key].adds === undefined);
  expect(unnamed).toEqual(arrangements);
});

test('the table has one row for each kind', () => {
  expect(new Set(Object.keys(table))).toEqual(kinds);
});

const cells = Object.entries(table).flatMap(([kind, row]) =>
  Object.entries(row).map(([rule, cell]) => ({ kind, rule: rules[rule as keyof typeof rules], cell })),
);

test.for(cells)('$kind: $rule', ({ kind, cell }) => {
  if ('reason' in cell) return expect(cell.reason).not.toBe('');
  for (const { file, title, passage = title } of cell) {
    const text = readFileSync(join(root, file), 'utf8');
    const start = text.search(new RegExp(`(?:\\btest|\\))\\(\\s*['"\`].*${RegExp.escape(title)}`));
    const isSampled = file !== sharedFile || title.includes(kind) || new RegExp(`^  ${kind}: `, 'm').test(text);
    const found = { hasTest: start >= 0, hasPassage: text.includes(passage), isSampled };
    expect(found, `${file}: ${title}`).toEqual({ hasTest: true, hasPassage: true, isSampled: true });
  }
});
