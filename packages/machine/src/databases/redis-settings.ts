/** The option `settings` for Redis. A temporary server without data tests them, and tells the value of one that was removed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerSettings } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { connect, type Endpoint, type Reply } from '@systole/ra/redis/connection';
import { readConfiguration, readSettings, type Settings } from '@systole/ra/redis/settings';
import { readConfig, replaceConfig } from '../postgresql/config-files.ts';
import type { Candidate, SettingsDriver } from './server-settings.ts';
import { installIncluded, readSettingsFile, scratchFile, withoutLine } from './settings-file.ts';

type Parameters = Readonly<Record<string, string>>;
type Send = (...command: readonly string[]) => Promise<Reply>;

const responseMs = 10_000;
const pollMs = 20;
/** The temporary server ends by itself if this process is killed. */
const scratchLifetimeS = 30;

/** How `CONFIG REWRITE` saves the default user without rules of its own. That line overrides `requirepass`. */
const savedDefaultUser = /^user default on(?: (?:nopass|sanitize-payload|#[\da-f]{64}))* ~\* &\* \+@all$/u;

/** These take several arguments. Any other value is one argument, even if it has spaces. */
const hasArguments =
  /^(?:user\..*|save|client-output-buffer-limit|oom-score-adj-values|latency-tracking-info-percentiles|shutdown-on-sig\w+)$/u;

const quoted = (text: string): string => `"${text.replaceAll(/["\\]/gu, String.raw`\$&`)}"`;
const wordsOf = (value: string): readonly string[] => value.match(/\S+/gu) ?? [];
const userOf = (name: string): string | undefined => /^user\.(.+)$/u.exec(name)?.[1];

function format(name: string, value: string): string {
  const user = userOf(name);
  const values = hasArguments.test(name) && value.trim() !== '' ? wordsOf(value) : [value];
  const line = [user === undefined ? name : `user ${user}`, ...values.map(quoted)].join(' ');
  // Save points add to those of the earlier lines.
  return name === 'save' ? `save ""\n${line}` : line;
}

const sender =
  (endpoint: Endpoint): Send =>
  async (...command) => {
    const connection = connect(endpoint, new AbortController().signal);
    return await connection.send(command, responseMs).finally(connection.close);
  };

async function answerTo(send: Send, ...command: readonly string[]): Promise<string> {
  const { type, text } = await send(...command);
  if (type === 'answer') return text;
  throw new SystoleError('failed', `Redis refuses ${command.slice(0, 3).join(' ')}: ${text || 'it does not respond'}`);
}

/** Undefined for a directive that `CONFIG` does not know. */
async function valueOf(send: Send, name: string): Promise<string | undefined> {
  const text = await answerTo(send, 'CONFIG', 'GET', name);
  return text === '' ? undefined : text.slice(name.length + 1);
}

/** The server has no TCP port, no primary, and its own directory. @throws SystoleError `refused` if it does not start. */
async function withScratchServer<Result>(
  parameters: Parameters,
  { user, program, overrides }: Settings,
  text: string,
  work: (send: Send) => Promise<Result>,
): Promise<Result> {
  using file = scratchFile(user, text);
  const socket = join(file.directory, 'socket');
  const { values } = await readConfiguration(file.path);
  const isolation = [
    ['--port', '0', '--unixsocket', socket, '--dir', file.directory, '--pidfile', '', '--logfile', ''],
    ['--daemonize', 'no', '--supervised', 'no', '--replicaof', 'no', 'one'],
    values.has('tls-port') ? ['--tls-port', '0'] : [],
  ].flat();
  const argv = ['timeout', String(scratchLifetimeS), program, file.path, ...overrides, ...isolation];
  const child = spawn('setpriv', ['--reuid', user, '--regid', user, '--init-groups', ...argv], { cwd: '/' });
  const ended = Promise.all([readText(child.stdout), readText(child.stderr), once(child, 'close')]);
  try {
    const send = sender({ ...(await readSettings({ ...parameters, config: file.path })), socket });
    // The server listens before it loads its users, and may still exit then.
    for (; child.exitCode === null && child.signalCode === null; await sleep(pollMs))
      if (existsSync(socket) && ['answer', 'error'].includes((await send('PING')).type)) return await work(send);
  } finally {
    child.kill();
    await ended;
  }
  // The line before the cause quotes the directive, whose value may be a password.
  const lines = (await ended).slice(0, 2).join('').trim().split('\n');
  const directive = lines.map((line) => /^>>> '([\w-]+)/u.exec(line)?.[1]).find(Boolean);
  const cause = lines.map((line) => /Error loading ACL rule .*/u.exec(line)?.[0]).find(Boolean) ?? lines.at(-1);
  throw new SystoleError('refused', `Redis rejects ${directive ?? 'the settings'}: ${cause}`);
}

export function redisSettings(parameters: Parameters, settings: Settings): SettingsDriver {
  const { config, user: owner } = settings;
  const file = { owner, path: `${config}.systole` };
  const include = `include ${quoted(file.path)}`;
  const send = sender(settings);
  const definesUser = (line: string, user: string | undefined): boolean => {
    const [directive = '', name = ''] = wordsOf(line);
    return directive.toLowerCase() === 'user' && name.replaceAll(/^["']|["']$/gu, '') === user;
  };
  /** `CONFIG REWRITE` copies all users into the main file, and Redis does not start with a user that is defined twice. */
  const withoutUsers = (text: string, names: readonly string[]): string =>
    text
      .split('\n')
      .filter((line) => !names.some((name) => definesUser(line, userOf(name))))
      .filter((line) => !names.includes('requirepass') || !savedDefaultUser.test(line))
      .join('\n');

  async function test({ settings: wanted, text, added }: Candidate): Promise<void> {
    const { values } = await readConfiguration(config);
    const taken = added.map(userOf).find((user) => values.has(`user ${user}`));
    if (taken !== undefined)
      throw new SystoleError('refused', `${config} already defines the user ${taken}; remove that line on each node`);
    const rest = withoutUsers(withoutLine(readConfig(file, config), include), Object.keys(wanted));
    await withScratchServer(parameters, settings, `${rest}\n${text}`, async (scratch) => {
      const { requirepass: password } = wanted;
      if (password && (await scratch('AUTH', password)).type !== 'answer')
        throw new SystoleError(
          'refused',
          `the rules of the user default override requirepass; remove them from ${config} or its aclfile on each node`,
        );
      await answerTo(scratch, 'PING');
    });
  }

  async function reload(names: readonly string[], wanted: ServerSettings): Promise<readonly string[]> {
    const others = names.filter((name) => userOf(name) === undefined);
    const values = await withScratchServer(parameters, settings, readConfig(file, config), (scratch) =>
      Promise.all(others.map((name) => valueOf(scratch, name))),
    );
    for (const name of names) {
      const [user, rules] = [userOf(name), wanted[name]];
      if (user === undefined) continue;
      // One command replaces the rules atomically, so the user's clients stay connected.
      const command = rules === undefined ? ['DELUSER', user] : ['SETUSER', user, 'reset', ...wordsOf(rules)];
      await answerTo(send, 'ACL', ...command);
    }
    const pending: string[] = [];
    for (const [index, name] of others.entries()) {
      const value = values[index];
      if (value !== undefined && value === (await valueOf(send, name))) continue;
      if (value === undefined || (await send('CONFIG', 'SET', name, value)).type !== 'answer') pending.push(name);
    }
    return pending;
  }

  return {
    format,
    read: () => readSettingsFile(file),
    test,
    install: (text) => installIncluded(file, config, include, text),
    tidy: (names) => {
      if (!names.some(userOf) && !names.includes('requirepass')) return;
      const before = readConfig(file, config);
      const after = withoutUsers(before, names);
      if (after !== before) replaceConfig(file, realpathSync(config), after);
    },
    runId: async () => {
      if ((await send('PING')).type === 'silent') return undefined;
      const [runId] = /(?<=^run_id:)\w+/mu.exec(await answerTo(send, 'INFO', 'server')) ?? [];
      if (runId === undefined) throw new SystoleError('failed', 'Redis does not report its run_id');
      return runId;
    },
    reload,
  };
}
