/** The documented commands, arguments, options and exit statuses of the shell and the helper programs, which scripts rely on. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type StatusReport, statusOfCode } from '@systole/api';
import { emptyCib } from '@systole/cib';
import { type ErrorCode, SystoleError } from '@systole/kernel';
import { optionHelp } from '../../packages/cli/src/options/global.ts';
import { describeFailure, UsageError } from '../../packages/cli/src/shell/failure.ts';
import { isLevel, type Command, type Level } from '../../packages/cli/src/interpreter/command-tree.ts';
import { root } from '../../packages/cli/src/tree/root.ts';
import { runAgentCommand } from '../../packages/compat/src/run.ts';
import { type CommandContext, exitCodes } from '../../packages/compat/src/call/command-context.ts';
import { planHere } from '../../packages/compat/src/planning-jobs.ts';
import { test } from 'vitest';
import { filesBelow, read, root as repository } from '../support/repository.ts';
import { expectKept, type Json } from './compare.ts';
import { readClusterState } from '../support/engine.ts';

const isInput = true;
const optionPattern = /(?<![\w-])--?[a-zA-Z][\w-]*/g;
const each = (words: Iterable<string>): Json => Object.fromEntries([...words].map((word) => [`${word}?`, true]));
const optionsIn = (text: string): Json => each([...text.matchAll(optionPattern)].map(([option]) => option));

/** Omits empty fields. */
const present = (fields: Readonly<Record<string, Json>>): Json =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => Object.keys(value as object).length > 0));

/** Arguments are identified by position, because their names in the help may change. Their choices may not. */
const describeCommand = ({ aliases = [], arguments: given, usage = [], options = [] }: Command): Json => ({
  ...(present({
    'aliases?': each(aliases),
    'options?': optionsIn([...usage, ...options.map(([syntax]) => syntax)].join(' ')),
  }) as object),
  ...Object.fromEntries(
    given.map(({ kind, isOptional, isRepeated }, at) => [
      `${at + 1}${isOptional === true ? '?' : ''}`,
      present({
        'repeated?': each(isRepeated === true ? ['yes'] : []),
        'words?': each(typeof kind === 'string' ? [] : kind),
      }),
    ]),
  ),
});

const describeLevel = ({ aliases = [], children, alone }: Level): Json => ({
  ...(present({ 'aliases?': each(aliases), 'alone?': each(alone === undefined ? [] : ['yes']) }) as object),
  ...Object.fromEntries(
    children
      .filter((entry) => entry.isHidden !== true)
      .map((entry) => [`${entry.word}?`, isLevel(entry) ? describeLevel(entry) : describeCommand(entry)]),
  ),
});

test('the shell keeps its commands, arguments and options', () => {
  const options = optionsIn(optionHelp.map(([syntax]) => syntax).join(' '));
  expectKept('shell', { options, commands: describeLevel(root) }, 'scripts and habits', { isInput });
});

test('exit statuses and HTTP statuses keep their meaning', () => {
  const exit = (error: Error): number | undefined => describeFailure(error)?.status;
  const codes = Object.keys(statusOfCode) as readonly ErrorCode[];
  const shell = Object.fromEntries(codes.map((code) => [code, exit(new SystoleError(code, 'x'))]));
  const now = { shell: { ...shell, wrongUse: exit(new UsageError('x')) }, http: statusOfCode, helpers: exitCodes };
  expectKept('statuses', now, 'scripts and agents that look at them');
});

/** A context that answers no request. Options are parsed before any request is made. */
const nothing: CommandContext = {
  self: 'n1',
  cib: emptyCib,
  isQuorate: true,
  timeZone: 'UTC',
  isCurrent: true,
  wall: 0,
  status: () => ({}) as StatusReport,
  clusterState: () => readClusterState(emptyCib, 0),
  plan: planHere,
  untilIdle: () => Promise.resolve(true),
  request: () => Promise.resolve({ ok: false, code: 'refused', message: 'x' }),
};

const unknown = '--no-such-option';

/** Whether a program accepts an option, and whether the option takes a value. */
async function describeOption(program: string, option: string): Promise<'flag' | 'value' | undefined> {
  let errors = '';
  try {
    errors = (await runAgentCommand({ program, instance: 'web', argv: [option, unknown] }, nothing)).errors.join('\n');
  } catch {
    return 'value'; // the program consumed both words and continued
  }
  if (errors.includes(`the command ${program} is not supported`)) return undefined; // this program does not use the daemon
  if (!errors.includes('unknown option')) return 'value';
  return errors.includes(`unknown option ${unknown}`) ? 'flag' : undefined;
}

test('the helper programs keep their names and options', async () => {
  const sources = filesBelow('packages/compat/src', ['.ts']).map(read).join('\n');
  const options = [...new Set([...sources.matchAll(/'(--?[a-zA-Z$][\w-]*)'/g)].map(([, option = '']) => option))];
  const programs = readdirSync(join(repository, 'packages/ra/helpers')).toSorted();
  const now: Record<string, Json> = {};
  for (const program of programs) {
    const known: Record<string, Json> = {};
    for (const option of options.toSorted()) {
      const kind = await describeOption(program, option);
      if (kind !== undefined) known[`${option}?`] = kind;
    }
    now[`${program}?`] = known;
  }
  expectKept('helpers', now, 'resource agents and scripts written for Pacemaker', { isInput });
});

test('log events keep their names', () => {
  const sources = filesBelow('packages', ['.ts']).filter((path) => path.includes('/src/'));
  const pattern = /(?:event: |log\(\s*|(?:level|'(?:debug|info|warn|error)'),\s*)'([a-z]+\.[a-zA-Z]+)'/g;
  const names = sources.flatMap((path) => [...read(path).matchAll(pattern)].map(([, name = '']) => name));
  expectKept('events', each(new Set(names.toSorted())), 'filters and alarms on the log');
});

test('findings keep their codes', () => {
  const sources = filesBelow('packages/diagnostics/src/findings', ['.ts']);
  const codes = sources.flatMap((path) =>
    [...read(path).matchAll(/code: '([a-zA-Z.]+)'/g)].map(([, code = '']) => code),
  );
  expectKept('troubles', each(new Set(codes.toSorted())), 'alarms and scripts that read `troubles` of the status');
});
