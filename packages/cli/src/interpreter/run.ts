/** Looks up a command in the command tree, validates its arguments and runs it. */
import { SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { refuseRepeatedOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { DryRunStop } from '../shell/dry-run.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';
import { unknownOption } from '../shell/unknown-option.ts';
import { type Command, isLevel, type Level, type Position, usageText } from './command-tree.ts';
import { find, helpAsked } from './find.ts';

/** Runs a command line. @returns the exit status. */
export async function runWords(context: Context, from: Position, words: readonly string[]): Promise<number> {
  const { root } = from;
  const asked = helpAsked(from, words);
  if (asked !== undefined) return await explain(context, root, asked);
  const { entry, path, rest } = find(from, words);
  refuseRepeatedOptions(rest, entry.options);
  if (isLevel(entry)) {
    if (entry.alone === undefined && rest[0] !== undefined) throw unknownOption(rest[0]);
    if (context.options.wantsHelp || entry.alone === undefined) return await explain(context, root, path);
    return (await entry.alone(context, rest, root)) ?? exitStatus.done;
  }
  if (context.options.wantsHelp && entry.ignoresHelpOption !== true)
    return await explain(context, root, [...path, entry.word]);
  checkArguments(entry, path, rest);
  if (entry.needsCluster === true && context.copy !== undefined)
    throw (await import('../shell/working-copy.ts')).refusal(context.copy);
  context.hasAnswered = false;
  context.committed = undefined;
  context.remarks = [];
  const run = async (): Promise<number | void> => {
    try {
      if (entry.changesMachine !== true || !context.options.isDryRun) return await entry.run(context, rest, root);
    } catch (error) {
      if (!(error instanceof DryRunStop)) throw error;
    }
    const command = [...path, entry.word].join(' ');
    context.answer({ command, isDryRun: true }, `dry run: nothing was changed ("${command}" has no preview)`);
  };
  const status = (await carriedOut(context, run)) ?? exitStatus.done;
  // With `--format json`, every command prints JSON, even if it has no output otherwise.
  if (context.isJson && status === exitStatus.done && !context.hasAnswered && entry.isHidden !== true)
    context.answer({ done: true, ...(context.committed === undefined ? {} : { version: context.committed }) }, '');
  return status;
}

/**
 * With JSON output, attaches the warnings collected so far to an error. With text output they have already been
 * printed.
 */
async function carriedOut(context: Context, run: () => ReturnType<Command['run']>): Promise<number | void> {
  try {
    return await run();
  } catch (error) {
    const { remarks, isJson } = context;
    if (!(error instanceof SystoleError) || !isJson || remarks.length === 0) throw error;
    const { code, message, details, cause } = error;
    throw new SystoleError(code, message, { details: { ...details, remarks }, cause });
  }
}

async function explain(context: Context, root: Level, words: readonly string[]): Promise<number> {
  const { help } = await import('./help.ts');
  help(context, root, words);
  return exitStatus.done;
}

/** @throws UsageError */
export function checkArguments(command: Command, path: readonly string[], args: readonly string[]): void {
  if (command.isRaw === true) return;
  const needed = command.arguments.filter((argument) => argument.isOptional !== true);
  const last = command.arguments.at(-1);
  const usage = usageText(path, command);
  // Only free text and file names can begin with two hyphens.
  const stray = args.find((arg, index) => {
    const kind = (command.arguments[index] ?? (last?.isRepeated === true ? last : undefined))?.kind;
    const isSurplus = last?.isRepeated !== true && args.length > command.arguments.length;
    const isKeyword = typeof kind === 'object' && kind.includes(arg);
    return /^--./.test(arg) && !isKeyword && (isSurplus || (kind !== 'text' && kind !== 'file'));
  });
  if (stray !== undefined && command.options === undefined && command.isStatement !== true) throw unknownOption(stray);
  if (args.length < needed.length) {
    throw new UsageError(`${command.word}: missing argument ${needed[args.length]?.name ?? ''}`, usage);
  }
  if (last?.isRepeated !== true && args.length > command.arguments.length) {
    throw new UsageError(`${command.word}: unexpected argument "${args[command.arguments.length]}"`, usage);
  }
  for (const [index, { kind, isOptional }] of command.arguments.entries()) {
    const value = args[index];
    if (typeof kind === 'string' || value === undefined || isOptional === true || kind.includes(value)) continue;
    throw new UsageError(
      `${command.word}: expected ${kind.join(' or ')}, found "${value}"${didYouMean(value, kind)}`,
      usage,
    );
  }
}
