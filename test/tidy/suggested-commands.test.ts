/** Every command that a finding or an incident suggests can be pasted: the console finds its end, and the shell accepts it. Only a choice that is the operator's may be left open. */
import { globSync } from 'node:fs';
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { expect, test } from 'vitest';
import { isLevel, topOf } from '../../packages/cli/src/interpreter/command-tree.ts';
import { find } from '../../packages/cli/src/interpreter/find.ts';
import { checkArguments } from '../../packages/cli/src/interpreter/run.ts';
import { readCommandOptions } from '../../packages/cli/src/shell/command-options.ts';
import { readOptions } from '../../packages/cli/src/shell/options.ts';
import { root as commands } from '../../packages/cli/src/tree/root.ts';
import { hasPlaceholder, segmentsOf } from '../../packages/console/page/model/commands.ts';
import { read, root } from '../support/repository.ts';

const sources = globSync(
  [
    'packages/diagnostics/src/{findings,incidents}/*.ts',
    'packages/services/src/state/*.ts',
    'packages/status/src/**/*.ts',
  ],
  { cwd: root },
);

/** Stands for a value that is known only at run time. */
const value = '\u{2026}';

/** The text of a template, with the templates that it contains. */
function textOf(node: ESTree.Expression, nested: Set<object>): string {
  const template = node.type === 'TaggedTemplateExpression' ? node.quasi : node;
  if (template.type !== 'TemplateLiteral') return value;
  nested.add(template);
  const { quasis, expressions } = template;
  return quasis
    .map((quasi, index) => (quasi.value.cooked ?? '') + (expressions[index] ? textOf(expressions[index], nested) : ''))
    .join('');
}

function commandsIn(file: string): readonly string[] {
  const texts: string[] = [];
  const seen = new Set<object>();
  new Visitor({
    Literal: (node) => void (typeof node.value === 'string' && texts.push(node.value)),
    TemplateLiteral: (node) => void (seen.has(node) || texts.push(textOf(node, seen))),
  }).visit(parseSync(file, read(file)).program);
  return texts
    .flatMap(segmentsOf)
    .flatMap(({ text, isCommand }) => (isCommand && /^systole ./u.test(text) ? text : []));
}

function problemOf(command: string): string | undefined {
  if (/ [A-Z_]{2,}\b/u.test(command) && !hasPlaceholder(command))
    return 'the console would offer to copy its placeholder';
  const { words } = readOptions(command.split(' ').slice(1));
  // The subcommand is not known.
  if (words[0] === value) return undefined;
  try {
    const { entry, path, rest } = find(topOf(commands), words);
    // An option is not known.
    if (rest.some((word) => word.startsWith(`--${value}`))) return undefined;
    if (isLevel(entry)) return entry.alone === undefined ? 'it is only a level' : undefined;
    const args = entry.options ? readCommandOptions(rest, entry.options, { allowPositionals: true }).positionals : rest;
    const isKeyword = (word: string, index: number): boolean =>
      word === value && typeof entry.arguments[index]?.kind === 'object';
    if (!args.some(isKeyword)) checkArguments(entry, path, args);
    const prose = args.find((word) => /^(?:with|and|or|if|then|to|on|for)$/u.test(word));
    return prose && `"${prose}" is not part of it`;
  } catch (error) {
    return (error as Error).message;
  }
}

test('the shell accepts every suggested command', () => {
  const suggested = sources.flatMap((file) => commandsIn(file).map((command) => ({ file, command })));
  expect(suggested.length).toBeGreaterThan(100);
  expect(
    suggested.flatMap(({ file, command }) => {
      const problem = problemOf(command);
      return problem === undefined ? [] : `${file}: ${command}: ${problem}`;
    }),
  ).toEqual([]);
});
