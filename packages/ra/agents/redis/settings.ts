/** What the `redis` agent needs from its parameters, and from the server's configuration file. */
import { hash } from 'node:crypto';
import { glob } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { byCodeUnit } from '@systole/kernel';
import { credentialFiles, type Credentials, readCredentials } from '../../drivers/replication/credentials.ts';
import { readOwnedFile } from '../../drivers/replication/instance.ts';
import { isTrue } from '../../src/ocf-values.ts';
import type { AgentCall } from '../../src/resident.ts';

interface Login {
  readonly username: string;
  readonly password: string;
}

/** The port on which the servers replicate with TLS, and the paths of its files. */
export interface Tls {
  readonly port: number;
  readonly certificate: string;
  readonly key: string;
  readonly authority: string;
  /** The configuration file has a TLS port for clients. A server has only one, so replication shares it and its certificate. */
  readonly isConfigured: boolean;
}

/** The Redis user as which the servers replicate. */
export const account = 'systole';
/** The Redis user of the local agent. */
const agentAccount = 'systole-agent';
/** The key of the write test, which is never created. */
export const checkKey = 'systole:check';
/** The TLS port is this much higher than the clients' port, or lower if there is no such port. */
const tlsPortOffset = 10_000;
const tlsPortFor = (port: number): number =>
  port + tlsPortOffset < 2 ** 16 ? port + tlsPortOffset : port - tlsPortOffset;

/** The new name of each command that `rename-command` has changed, in lower case. It is empty if the command is disabled. */
export type CommandNames = Readonly<Record<string, string>>;

export interface Settings {
  readonly config: string;
  readonly isReadable: boolean;
  readonly program: string;
  readonly user: string;
  readonly maxLagMs: number;
  readonly responseMs: number;
  readonly host: string;
  readonly port: number;
  readonly socket: string;
  /** The operator's login, with which the agent creates its own. */
  readonly login: Login;
  /** The agent's own, so that changes to the other users do not affect it. Undefined without credentials. */
  readonly ownLogin: Login | undefined;
  /** Whether the agent needs `replicationLogin` after a restart. It then leaves that set, or `CONFIG REWRITE` would replace it. */
  readonly keepsReplicationLogin: boolean;
  /** If the default user is disabled, this is the only login in the configuration. */
  readonly replicationLogin: Login;
  readonly credentials: Credentials | undefined;
  readonly tls: Tls | undefined;
  readonly directory: string;
  /** Empty if the server logs to its output. */
  readonly logFile: string;
  readonly snapshotFile: string;
  readonly aofDirectory: string;
  /** The append-only file before Redis 7. */
  readonly aofFile: string;
  readonly manifest: string;
  readonly isAofConfigured: boolean;
  /** The parameter `appendonly`. */
  readonly enablesAof: boolean;
  /** The parameter `strict`. */
  readonly isStrict: boolean;
  readonly commands: CommandNames;
  /** The directories to which the server writes. */
  readonly writable: readonly string[];
  /** Every absolute path in the configuration. */
  readonly readable: readonly string[];
  /** The options that override what the files have: the agent's own settings that were saved there, and those that would mislead it. */
  readonly overrides: readonly string[];
}

const includeDepthMax = 16;
const quotedWords = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\S+/gu;
/** A replica takes its primary for silent if the pings are further apart. */
export const pingPeriodS = 10;
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\u0007' };
const loopbackFor: Readonly<Record<string, string>> = {
  '*': '127.0.0.1',
  '0.0.0.0': '127.0.0.1',
  '::*': '::1',
  '::': '::1',
};

function unquote(text: string): string {
  if (/^'.*'$/u.test(text)) return text.slice(1, -1).replaceAll(String.raw`\'`, "'");
  if (!/^".*"$/u.test(text)) return text;
  return text
    .slice(1, -1)
    .replaceAll(/((?:\\x[\da-f]{2})+)|\\(.)/giu, (_, bytes: string | undefined, one: string) =>
      bytes === undefined ? (escapes[one] ?? one) : Buffer.from(bytes.replaceAll(/\\x/giu, ''), 'hex').toString(),
    );
}

export interface Configuration {
  /** The last line with a name wins. The rules of a user have the name `user NAME`. */
  readonly values: Map<string, string>;
  readonly commands: Record<string, string>;
  /** The text of each file that could be read, by path. */
  readonly files: Map<string, string>;
}

async function readInto(configuration: Configuration, path: string, depth = 0): Promise<void> {
  const { values, commands } = configuration;
  const text = depth > includeDepthMax ? undefined : await readOwnedFile(path);
  if (text !== undefined) configuration.files.set(path, text);
  for (const [, word = '', rest = ''] of text?.matchAll(/^[ \t]*([a-z][\w-]*)[ \t]+(.*)$/gimu) ?? []) {
    const [name, value] = [
      word
        .toLowerCase()
        .replace('slave', 'replica')
        .replace(/^primary/u, 'master'),
      unquote(rest.trim()),
    ];
    const [first = '', ...others] = rest.match(quotedWords)?.map(unquote) ?? [];
    if (name === 'rename-command') {
      const old = first.toLowerCase();
      commands[Object.keys(commands).find((one) => commands[one] === old) ?? old] = others.join('').toLowerCase();
    } else if (name === 'user') values.set(`user ${first}`, others.join(' '));
    else if (name !== 'include') values.set(name, value);
    else {
      const files = /[*?[]/u.test(value) ? await Array.fromAsync(glob(value)) : [value];
      for (const file of files.toSorted(byCodeUnit)) await readInto(configuration, file, depth + 1);
    }
  }
}

export async function readConfiguration(path: string): Promise<Configuration> {
  const configuration: Configuration = { values: new Map(), commands: {}, files: new Map() };
  await readInto(configuration, path);
  return configuration;
}

type Values = ReadonlyMap<string, string>;

/**
 * The operator's settings. `CONFIG REWRITE` also saves the agent's, which are recognized by what only the agent uses: its user, and its
 * certificate. Those that have no such trait, such as `replicaof` and `min-replicas-to-write`, are never read.
 */
export function operatorsValues({ values }: Configuration, credentials: Credentials | undefined): Values {
  const isOwnFile = (name: string, file: string): boolean =>
    credentials !== undefined && values.get(name) === `${credentials.directory}/${file}`;
  const { certificate, key } = credentialFiles;
  const own = [
    ...[account, agentAccount].map((name) => `user ${name}`),
    ...(values.get('masteruser') === account ? ['masteruser', 'masterauth'] : []),
    ...(isOwnFile('tls-cert-file', certificate) ? ['tls-cert-file', 'tls-port'] : []),
    ...(isOwnFile('tls-key-file', key) ? ['tls-key-file'] : []),
    ...(isOwnFile('tls-ca-cert-file', certificate) ? ['tls-ca-cert-file'] : []),
  ];
  return new Map([...values].filter(([name]) => !own.includes(name)));
}

/** A server that is built without TLS rejects those options, so they are passed only if the files have them. */
function overridesFor(
  { values }: Configuration,
  operators: Values,
  credentials: Credentials | undefined,
): readonly string[] {
  const isSaved = (name: string): boolean => values.has(name) && !operators.has(name);
  return [
    ...(isSaved('tls-port') ? ['--tls-port', '0'] : []),
    ...(credentials !== undefined && values.has('tls-replication') ? ['--tls-replication', 'no'] : []),
    ...(isSaved('masteruser') ? ['--masteruser', '', '--masterauth', ''] : []),
    ...(Number(values.get('repl-ping-replica-period')) > pingPeriodS
      ? ['--repl-ping-replica-period', String(pingPeriodS)]
      : []),
  ];
}

/** The key never leaves the nodes, whereas the replication password is sent without encryption if TLS is off. */
async function ownLoginOf(credentials: Credentials | undefined): Promise<Login | undefined> {
  const key = credentials && (await readOwnedFile(`${credentials.directory}/${credentialFiles.key}`));
  return key ? { username: agentAccount, password: hash('sha256', `${agentAccount}\n${key}`) } : undefined;
}

function tlsOf(values: Values, port: number, files: Credentials['tls']): Tls | undefined {
  if (files === undefined) return undefined;
  const configured = Number(values.get('tls-port') ?? 0);
  if (configured === 0) return { ...files, authority: files.certificate, port: tlsPortFor(port), isConfigured: false };
  const own = (name: string): string => values.get(`tls-client-${name}`) ?? values.get(`tls-${name}`) ?? '';
  const authority = values.get('tls-ca-cert-file') ?? '';
  return { port: configured, certificate: own('cert-file'), key: own('key-file'), authority, isConfigured: true };
}

const pathsIn = (text: string): readonly string[] =>
  text.replaceAll(/^[ \t]*#.*/gmu, '').match(/(?<=[\s"'])\/[^\s"']+/gu) ?? [];

/** An invalid number of seconds has the default, so that a stop still works. Validation refuses it. */
const millisecondsOf = (seconds: string | undefined, fallback: number): number =>
  (/^\d+$/u.test(seconds ?? '') && Number(seconds) > 0 ? Number(seconds) : fallback) * 1000;

export async function readSettings(parameters: AgentCall['parameters']): Promise<Settings> {
  const config = parameters['config'] || '/etc/redis/redis.conf';
  const configuration = await readConfiguration(config);
  const credentials = readCredentials(parameters);
  const values = operatorsValues(configuration, credentials);
  const value = (name: string, fallback = ''): string => values.get(name) ?? fallback;
  const port = Number(value('port', '6379'));
  const bound = value('bind', '127.0.0.1').replace(/^-/u, '').replace(/\s.*/u, '');
  const directory = value('dir').startsWith('/') ? resolve(value('dir')) : '/var/lib/redis';
  const [aofDirectory, aofName] = [
    `${directory}/${value('appenddirname', 'appendonlydir')}`,
    value('appendfilename', 'appendonly.aof'),
  ];
  const login = { username: parameters['username'] ?? '', password: parameters['password'] || value('requirepass') };
  const isDefaultUserOff = /(?:^| )off(?: |$)/u.test(value('user default'));
  const written = [config, value('logfile'), value('unixsocket'), value('aclfile')];
  return {
    config,
    isReadable: configuration.files.has(config),
    program: parameters['bin'] || 'redis-server',
    user: parameters['user'] || 'redis',
    maxLagMs: millisecondsOf(parameters['max_lag'], 10),
    responseMs: millisecondsOf(parameters['response_timeout'], 5),
    host: loopbackFor[bound] ?? bound,
    port,
    socket: value('unixsocket'),
    login,
    ownLogin: await ownLoginOf(credentials),
    keepsReplicationLogin:
      login.username === '' && value('masteruser') !== '' && (login.password === '' || isDefaultUserOff),
    replicationLogin: { username: value('masteruser'), password: value('masterauth') },
    credentials,
    tls: tlsOf(values, port, credentials?.tls),
    directory,
    logFile: value('logfile') && resolve(directory, value('logfile')),
    snapshotFile: `${directory}/${value('dbfilename', 'dump.rdb')}`,
    aofDirectory,
    aofFile: `${directory}/${aofName}`,
    manifest: `${aofDirectory}/${aofName}.manifest`,
    isAofConfigured: value('appendonly').toLowerCase() === 'yes',
    enablesAof: isTrue(parameters['appendonly']),
    isStrict: isTrue(parameters['strict']),
    commands: configuration.commands,
    writable: [directory, ...written.filter((path) => path.startsWith('/')).map((path) => dirname(path))],
    readable: [...configuration.files.values()].flatMap(pathsIn),
    overrides: overridesFor(configuration, values, credentials),
  };
}

/** Whether a packaged unit would create this directory at each start. Redis's user can edit the configuration, so root creates no other. */
export const isRuntimeDirectory = (path: string): boolean =>
  /^(?:\/var)?\/run\/(?:redis|valkey)(?:-[^/]*)?$/u.test(path);

/** The units that may be meant for this server, the best match first. Debian's for `redis-NAME.conf` is `redis-server@NAME`. */
export function unitsOf({ config, program }: Settings): readonly string[] {
  const product = basename(program).startsWith('valkey') ? 'valkey' : 'redis';
  const instance = /^(?:redis|valkey)-(.+)\.conf$/u.exec(basename(config))?.[1];
  return [...(instance === undefined ? [] : [`${product}-server@${instance}`]), `${product}-server`, product];
}
