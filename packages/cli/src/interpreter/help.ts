/** Generates help text from the command tree. */
import process from 'node:process';
import { wrap } from '../render/wrap.ts';
import { type Command, isLevel, isOffered, type Level, topOf, usageText } from './command-tree.ts';
import type { Context } from '../shell/context.ts';
import { optionHelp } from '../options/global.ts';
import { find } from './find.ts';
import type { Option } from '../shell/command-options.ts';
import { furtherWords, pacemakerCommands, type TaskGroup, taskGroups } from './tasks.ts';

/** Help is wrapped at this width in pipes and on wide terminals. */
const COLUMNS_MAX = 120;

export function help(context: Context, root: Level, words: readonly string[]): void {
  const screen = context.terminal.isTerminal ? process.stdout.columns : undefined;
  context.out(helpText(root, words, Math.min(screen || COLUMNS_MAX, COLUMNS_MAX)));
}

/** @param columns - Width to wrap at; lines are not wrapped if it is undefined. */
export function helpText(root: Level, words: readonly string[], columns?: number): string {
  const { entry, path } = find(topOf(root), words);
  const sections = isLevel(entry) ? levelSections(entry, path, columns) : commandSections(entry, path, columns);
  return `${sections.filter((section) => section !== '').join('\n\n')}\n`;
}

function commandSections(command: Command, path: readonly string[], columns: number | undefined): readonly string[] {
  const { word, summary, aliases = [], details = '', options = [], examples = [] } = command;
  const heading = [
    wrap(`${[...path, word].join(' ')}: ${summary}`, columns),
    wrap(usageText(path, command), columns, '  usage: systole '.length),
    ...(aliases.length === 0 ? [] : [wrap(`  aliases: ${aliases.join(', ')}`, columns)]),
  ];
  return [
    heading.join('\n'),
    wrap(details, columns),
    definitionList('Options:', options, columns),
    examples.length === 0 ? '' : wrap(['Examples:', ...examples].join('\n  '), columns),
  ];
}

const interactiveOnly: readonly string[] = ['ls', 'cd', 'up', 'pwd', 'quit'];

function levelSections(level: Level, path: readonly string[], columns: number | undefined): readonly string[] {
  if (path.length === 0) return rootSections(level, columns);
  const commands = level.children.filter(isOffered).map(({ word, summary }) => [word, summary] as const);
  return [
    wrap(`${path.join(' ')}: ${level.summary}`, columns),
    definitionList('Commands:', commands, columns),
    definitionList('Options:', level.options ?? [], columns),
    wrap(`Run "systole help ${path.join(' ')} COMMAND" for details.`, columns),
  ];
}

function rootSections(root: Level, columns: number | undefined): readonly string[] {
  const width = Math.max(...taskGroups.flatMap(({ commands }) => commands.map((path) => path.length)));
  const section = ({ title, commands }: TaskGroup): string =>
    definitionList(
      `${title}:`,
      commands.map((path) => [path.padEnd(width), find(topOf(root), path.split(' ')).entry.summary]),
      columns,
    );
  const words = root.children.filter(isOffered).map(({ word }) => word);
  const further = furtherWords(words).filter((word) => !interactiveOnly.includes(word));
  const list = (title: string, names: readonly string[]): string =>
    `${title}:\n${wrap(`  ${names.join(', ')}`, columns, 2)}`;
  return [
    'usage: systole [OPTIONS] COMMAND …',
    ...taskGroups.map(section),
    list('Further commands, under "systole help WORD"', further),
    list(pacemakerCommands.title, pacemakerCommands.commands),
    definitionList('Options:', optionHelp, columns),
    wrap(
      'Run "systole help COMMAND" for details. Run systole without a command to start the interactive shell, ' +
        `which also has ${interactiveOnly.join(', ')}.`,
      columns,
    ),
  ];
}

/** A titled two-column list, or an empty string if there are no rows. */
function definitionList(title: string, rows: readonly Option[], columns: number | undefined): string {
  if (rows.length === 0) return '';
  const width = Math.min(28, Math.max(...rows.map(([term]) => term.length)));
  return [title, ...rows.map(([term, text]) => wrap(`  ${term.padEnd(width)}  ${text}`, columns, width + 4))].join(
    '\n',
  );
}
