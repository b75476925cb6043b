/** `systole console`: enables and disables the web console on this node, and creates and revokes sign-ins. */
import type { ConsoleAccess, ConsoleCeiling } from '@systole/api';
import { defined, SystoleError } from '@systole/kernel';
import { durationArgument } from '../shell/arguments.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { consoleLinkOptions, enableConsoleOptions, revokeSessionsOptions } from '../options/network.ts';

const ceilings: readonly string[] = ['look', 'operate', 'configure'] satisfies readonly ConsoleCeiling[];

const nextSteps = `Enable the console on the other nodes too, so that the page can continue there if this node fails.

Creating a link needs a shell. To sign in with a password instead, for example from a phone, run on every node:
  id hacluster || useradd --system --shell /usr/sbin/nologin hacluster
  passwd hacluster
Then sign in as hacluster. For personal accounts, set api.group in the configuration file: members of that group
sign in with their own passwords. Root cannot sign in with a password.`;

export async function enableConsole(context: Context, args: readonly string[]): Promise<void> {
  const { listen, may } = readCommandOptions(args, enableConsoleOptions).values;
  if (may !== undefined && !ceilings.includes(may))
    throw new UsageError(`--may must be one of ${ceilings.join(', ')}, not "${may}"`);
  await context.client.enableConsole(defined({ listen, may: may as ConsoleCeiling | undefined }));
  await link(context, [], `\n\n${nextSteps}`);
}

export async function disableConsole(context: Context): Promise<void> {
  await context.client.disableConsole();
  context.answer({}, 'the web console is disabled on this node');
}

export async function link(context: Context, args: readonly string[], advice = ''): Promise<void> {
  const { look, for: span } = readCommandOptions(args, consoleLinkOptions).values;
  const forMs = span === undefined ? undefined : durationArgument(span);
  const made = await context.client.createConsoleLink(defined({ look, forMs }));
  context.answer(
    made,
    () => `${made.url}\n\nThis sign-in link is single-use and expires in ten minutes.${about(made)}${advice}`,
  );
  if (!made.isUp && !context.isJson) throw new SystoleError('failed', notUp(made));
}

export async function revokeSessions(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, revokeSessionsOptions, { allowPositionals: true });
  const [user] = positionals;
  if (user === '' || positionals.length > (values.all === true ? 0 : 1))
    throw new UsageError('specify one user, or --all');
  const ended = await context.client.endConsoleSessions(
    values.all === true ? { all: true } : user === undefined ? {} : { user },
  );
  const later =
    ended.unreached.length === 0
      ? ''
      : `\nnot yet applied on ${ended.unreached.join(', ')}: offline nodes apply it when they rejoin`;
  context.answer(ended, `signed ${ended.user ?? 'all users'} out of the console${later}`);
}

/** Browsers warn about a certificate from an unknown authority. The fingerprint lets the user verify it. */
const about = ({ print, node }: ConsoleAccess): string =>
  print === undefined
    ? ''
    : ` Your browser will show a certificate warning. The SHA-256 fingerprint of the certificate of ${node} is:\n${print}`;

const notUp = ({ start, url }: ConsoleAccess): string =>
  start === undefined
    ? `no response from ${url}; check systemctl status systole-console`
    : `systole-console is not running; start it with: ${start}`;
