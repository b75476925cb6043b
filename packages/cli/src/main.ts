/**
 * Entry point of `systole`, also installed as `crm`. Runs one command, a script or the interactive shell, using the
 * command tree in `tree/root.ts`. Exit statuses are defined in `shell/failure.ts`.
 */
import process from 'node:process';
import { version } from '@systole/kernel/version';
import { Context, findSocket } from './shell/context.ts';
import { exitStatus, reportFailure } from './shell/failure.ts';
import { restoredArguments } from './shell/hidden-arguments.ts';
import { readOptions } from './shell/options.ts';
import { topOf } from './interpreter/command-tree.ts';
import { unquoted } from './interpreter/find.ts';
import { runWords } from './interpreter/run.ts';
import { isYes, readSettings, useDisplay } from './shell/settings.ts';
import { terminal } from './shell/terminal.ts';
import { root } from './tree/root.ts';

async function main(args: readonly string[]): Promise<number> {
  const { format, wait } = readSettings();
  const { options, words } = readOptions(args, {
    format: format === 'json' ? 'json' : 'text',
    waits: isYes(wait),
  });
  if (options.wantsVersion) {
    terminal.out(`systole ${version}\n`);
    return exitStatus.done;
  }
  if (options.display !== undefined) useDisplay(options.display);
  const context = new Context(options, terminal, await findSocket(options));
  context.interact = async (level) => (await import('./prompt/prompt.ts')).interact(context, root, level);
  if (words.length > 0 || options.wantsHelp) return await runWords(context, topOf(root), await unquoted(root, words));
  if (options.file === undefined && terminal.isInteractive) return await context.interact();
  const { runScript } = await import('./interpreter/script.ts');
  return await runScript(context, root, options.file ?? '-');
}

const isJson = (args: readonly string[]): boolean =>
  args.includes('--json') || args.includes('--format=json') || args[args.indexOf('--format') + 1] === 'json';

async function run(args: readonly string[]): Promise<void> {
  try {
    process.exitCode = await main(args);
  } catch (error) {
    process.exitCode = reportFailure(terminal, error, isJson(args) ? 'json' : 'text');
  }
}

// Top-level await is unavailable because the built shell is a script. Default to failure, in case the event loop
// empties before the command finishes.
process.exitCode = exitStatus.failed;
void run(restoredArguments(process.argv.slice(2), process.env));
