/** `console enable`, `disable`, `link` and `end`: this node's port for browsers, and how one gets in and out. */
import type { ConsoleAccess, ConsoleCeiling } from '@systole/api';
import { parseDuration, SystoleError } from '@systole/kernel';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';

const ceilings: readonly string[] = ['look', 'operate', 'configure'] satisfies readonly ConsoleCeiling[];

export async function enableConsole(context: Context, args: readonly string[]): Promise<void> {
  const options = { listen: { type: 'string' }, may: { type: 'string' } } as const;
  const { listen, may } = readCommandOptions(args, { options }).values;
  if (may !== undefined && !ceilings.includes(may)) throw new UsageError(`--may is ${ceilings.join(', ')}, not ${may}`);
  await context.client.enableConsole({
    ...(listen === undefined ? {} : { listen }),
    ...(may === undefined ? {} : { may: may as ConsoleCeiling }),
  });
  await link(context, [], '\n\nDo the same on the other nodes: then the page leads on to them when this one dies.');
}

export async function disableConsole(context: Context): Promise<void> {
  await context.client.disableConsole();
  context.answer({}, 'browsers cannot ask this node any more');
}

export async function link(context: Context, args: readonly string[], advice = ''): Promise<void> {
  const options = { look: { type: 'boolean' }, for: { type: 'string' } } as const;
  const { look, for: span } = readCommandOptions(args, { options }).values;
  const limit = span === undefined ? undefined : parseDuration(span);
  if (limit?.ok === false) throw new UsageError(limit.error);
  const made = await context.client.consoleLink({
    ...(look === true ? { look } : {}),
    ...(limit === undefined ? {} : { forMs: limit.value }),
  });
  context.answer(made, () => `${made.url}\n\nsigns you in, once, within ten minutes.${about(made)}${advice}`);
  if (!made.isUp && !context.isJson) throw new SystoleError('failed', notUp(made));
}

export async function endPasses(context: Context, args: readonly string[]): Promise<void> {
  const options = { all: { type: 'boolean' } } as const;
  const { values, positionals } = readCommandOptions(args, { options, allowPositionals: true });
  const [user] = positionals;
  if (user === '' || positionals.length > (values.all === true ? 0 : 1))
    throw new UsageError('name one user, or say --all');
  const ended = await context.client.endPasses(
    values.all === true ? { all: true } : user === undefined ? {} : { user },
  );
  const later =
    ended.unreached.length === 0
      ? ''
      : `\nnot yet on ${ended.unreached.join(', ')}: a node that is away learns it when it joins, one of an earlier release when it is upgraded`;
  context.answer(ended, `${ended.user ?? 'everybody'} is signed out of the console${later}`);
}

/** A browser warns of a certificate that nobody has told it of: then its digest says whether it is the right one. */
const about = ({ print, node }: ConsoleAccess): string =>
  print === undefined ? '' : ` The browser will warn of the certificate of ${node}; its SHA-256 is\n${print}`;

const notUp = ({ start, url }: ConsoleAccess): string =>
  start === undefined
    ? `nothing answers at ${url}; systemctl status systole-console says why`
    : `nothing answers there before systole-console runs: ${start}`;
