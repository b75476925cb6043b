/** The command lines of the `service` commands that the daemon plans. */
import { resolve } from 'node:path';
import type { Release } from '@systole/api';
import { defined } from '@systole/kernel';
import { parseOptions } from '@systole/services/definition/validation';
import { deployOptions } from '../../options/service.ts';
import { durationArgument } from '../../shell/arguments.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { commandLine, runService } from './command.ts';
import { readChange, readNewService } from './request.ts';

type Command = (context: Context, args: readonly string[]) => Promise<void>;

export const add: Command = (context, args) => runService(context, readNewService(args));

export const set: Command = (context, args) => runService(context, readChange(args));

const named = (verb: string, args: readonly string[]) => ({
  name: args[0] ?? '',
  commandLine: commandLine(verb, args),
});

export const remove: Command = (context, args) => runService(context, { verb: 'remove', ...named('remove', args) });

export const run: Command = (context, args) => runService(context, { verb: 'run', ...named('run', args) });

export const rotatePassword: Command = (context, args) =>
  runService(context, { verb: 'rotate-password', ...named('rotate-password', args) });

export const publish: Command = (context, args) =>
  runService(context, {
    verb: 'publish',
    ...named('publish', args),
    paths: args.slice(1).map((path) => resolve(path)),
  });

export const rollback: Command = (context, args) =>
  runService(context, { verb: 'publish', ...named('rollback', args), restores: args[1] ?? 'previous' });

export const replaceDisk: Command = (context, args) => {
  const [, node = '', device = ''] = args;
  return runService(context, { verb: 'replace-copy', ...named('replace-disk', args), from: node, to: node, device });
};

export const replaceNode: Command = (context, args) => {
  const [, from = '', to = '', device = ''] = args;
  return runService(context, { verb: 'replace-copy', ...named('replace-node', args), from, to, device });
};

/** @throws UsageError */
function releaseIn(options: Partial<Record<keyof Release | 'node', string | undefined>>): Release | undefined {
  const { run, undo, test, once, node } = options;
  if ((run ?? undo ?? test ?? once) === undefined) return undefined;
  if (!run) throw new UsageError('service deploy: --once, --test and --undo require --run with a command');
  if (!undo)
    throw new UsageError(
      'service deploy: --run requires --undo, the command that returns a node to the previous release',
    );
  if (once === '') throw new UsageError('service deploy: --once requires a command');
  if (node !== undefined)
    throw new UsageError('service deploy: --run installs the release on all nodes, so --node does not apply');
  const [problem] = parseOptions(defined({ check: test })).problems;
  if (problem !== undefined) throw new UsageError(`service deploy: --test: ${problem.cause}`);
  return { run, undo, ...defined({ test, once }) };
}

export const deploy: Command = (context, args) => {
  const { values, positionals } = readCommandOptions(args, deployOptions, { allowPositionals: true });
  const [name, ...others] = new Set(positionals);
  if (name === undefined) throw new UsageError('service deploy: missing argument NAME');
  const { 'min-uptime': uptime, 'once-checked': isOnceChecked, node } = values;
  const minUptimeMs = uptime === undefined ? undefined : durationArgument(uptime, '--min-uptime');
  const release = releaseIn(values);
  if (release === undefined && isOnceChecked === true)
    throw new UsageError('service deploy: --once-checked requires --run');
  if (release === undefined && others.length > 0)
    throw new UsageError('service deploy: several services require --run; otherwise, deploy one after another');
  const options = defined({ release, node, minUptimeMs, isOnceChecked });
  return runService(context, { verb: 'deploy', ...named('deploy', [name]), others, ...options });
};
