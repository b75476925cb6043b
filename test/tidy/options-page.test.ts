/** The tables of `docs/reference/options.md` are generated from the option tables: `RECORD=1 npm test -- options-page` rewrites them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  alertMeta,
  clusterOptions,
  fenceParameters,
  nodeAttributes,
  offeredNames,
  operationAttributes,
  type OptionDefinition,
  type OptionTable,
  resourceMeta,
} from '@systole/cib';
import { expect, test } from 'vitest';
import { root } from '../support/repository.ts';

const tables: Readonly<Record<string, OptionTable>> = {
  'Cluster options': clusterOptions,
  'Resource meta attributes': resourceMeta,
  'Operation attributes': operationAttributes,
  'Fence device parameters': fenceParameters,
  'Alert meta attributes': alertMeta,
  'Node attributes': nodeAttributes,
};

const code = (text: string): string => `\`${text}\``;
const markdown = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');

function row(name: string, option: OptionDefinition): readonly string[] {
  const { type, formerNames = [], help, defaultHelp, default: fixed = '' } = option;
  const aliases = Object.entries(type.aliases ?? {}).map(([word, meaning]) => ` ${code(word)} means ${code(meaning)}.`);
  return [
    code(name) + formerNames.map((former) => ` (formerly ${code(former)})`).join(''),
    type.kind === 'choice' ? (type.choices ?? []).map(code).join(', ') : type.description,
    defaultHelp ?? (fixed === '' ? 'none' : code(fixed)),
    `${help}.${aliases.join('')}${option.allowsDateRules === true ? ' Date rules apply.' : ''}`,
  ];
}

function generated(): string {
  const sections = Object.entries(tables).map(([title, table]) => {
    const offered = offeredNames(table);
    const rows = Object.entries(table).flatMap(([name, option]) => (offered.includes(name) ? [row(name, option)] : []));
    return `## ${title}\n\n${markdown(['Name', 'Values', 'Default', 'Description'], rows)}`;
  });
  const unsupported = Object.entries(tables).flatMap(([title, table]) =>
    Object.entries(table).flatMap(([name, { unsupported: reason }]) =>
      reason === undefined ? [] : [[code(name), title, reason]],
    ),
  );
  const records = Object.entries<OptionDefinition>(clusterOptions).filter(([, { isInternal }]) => isInternal === true);
  return [
    ...sections,
    `## Unsupported options\n\nThese are accepted so that existing configurations load. They have no effect, and cause a warning.\n`,
    markdown(['Name', 'Kind', 'Reason'], unsupported),
    `## Recorded properties\n\nPacemaker and its tools write these cluster options. You do not need to set them.\n`,
    markdown(
      ['Name', 'Description'],
      records.map(([name, { help }]) => [code(name), `${help}.`]),
    ),
  ].join('\n');
}

test('docs/reference/options.md describes the options of the code', () => {
  const path = join(root, 'docs', 'reference', 'options.md');
  const marker = '<!-- The rest of this page is generated: RECORD=1 npm test -- options-page -->\n\n';
  const [introduction = ''] = readFileSync(path, 'utf8').split(marker);
  const page = introduction + marker + generated();
  if (process.env['RECORD'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8')).toBe(page);
});
