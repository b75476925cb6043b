/** The command reference, from the shell's command tree. */
import {
  type Command,
  isLevel,
  isOffered,
  type Level,
  usageOf,
} from '../../packages/cli/src/interpreter/command-tree.ts';
import { furtherWords, pacemakerCommands, taskGroups } from '../../packages/cli/src/interpreter/tasks.ts';
import { optionHelp } from '../../packages/cli/src/options/global.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { blocks, code, codeBlock, plain, type Sections, sentence, table } from './markdown.ts';
import type { Option } from '../../packages/cli/src/shell/command-options.ts';

const links = (paths: readonly string[]): string =>
  paths.map((path) => `[${code(path)}](#${path.replaceAll(' ', '-')})`).join(', ');

export function commandSections(): Sections {
  const entries = root.children.filter(isOffered);
  return {
    overview: blocks(
      table(
        ['Task', 'Commands'],
        taskGroups.map(({ title, commands }) => [title, links(commands)]),
      ),
      `Further commands are under ${links(furtherWords(entries.map(({ word }) => word)))}.`,
      `${pacemakerCommands.title}: ${links(pacemakerCommands.commands)}.`,
    ),
    options: optionTable(optionHelp),
    commands: blocks(...entries.map((entry) => describe(entry, []))),
  };
}

function describe(entry: Command | Level, path: readonly string[]): string {
  const words = [...path, entry.word];
  const aliases = (entry.aliases ?? []).map(code).join(', ');
  const introduction = blocks(
    `${path.length === 0 ? '##' : '###'} ${words.join(' ')}`,
    `${sentence(plain(entry.summary))}${aliases === '' ? '' : ` Also: ${aliases}.`}`,
  );
  if (isLevel(entry)) {
    const children = entry.children.filter(isOffered).map((child) => describe(child, words));
    return blocks(introduction, optionTable(entry.options ?? []), ...children);
  }
  const { details = '', options = [], examples = [] } = entry;
  const usages = usageOf(path, entry);
  // Without arguments, the usage would only repeat the heading.
  const hasArguments = usages.some((usage) => usage !== words.join(' '));
  return blocks(
    introduction,
    hasArguments ? codeBlock(usages.map((usage) => `systole ${usage}`)) : '',
    prose(details),
    optionTable(options),
    examples.length === 0 ? '' : blocks(examples.length === 1 ? 'Example:' : 'Examples:', codeBlock(examples)),
  );
}

const optionTable = (options: readonly Option[]): string =>
  options.length === 0
    ? ''
    : table(
        ['Option', 'Description'],
        options.map(([syntax, description]) => [code(syntax), sentence(plain(description))]),
      );

/** In help text, indented lines are preformatted. */
function prose(details: string): string {
  const runs = details.match(/(?:^ +\S.*\n?)+|(?:^\S.*\n?)+/gmu) ?? [];
  return blocks(
    ...runs.map((run) =>
      run.startsWith(' ')
        ? codeBlock(
            run
              .trimEnd()
              .replaceAll(/^ {1,2}/gmu, '')
              .split('\n'),
          )
        : plain(run.trim()),
    ),
  );
}
