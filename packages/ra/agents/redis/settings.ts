/** What the `redis` agent needs from its parameters, and from the server's configuration file. */
import { glob } from 'node:fs/promises';
import { resolve } from 'node:path';
import { byCodeUnit } from '@systole/kernel';
import { readOwnedFile } from '../../drivers/replication/instance.ts';
import { isTrue } from '../../src/ocf-values.ts';
import type { AgentCall } from '../../src/resident.ts';

interface Login {
  readonly username: string;
  readonly password: string;
}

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
  readonly login: Login;
  /** If the default user is disabled, this is the only login in the configuration. */
  readonly replicationLogin: Login;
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
  readonly hasConfiguredMinimum: boolean;
}

const includeDepthMax = 16;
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

/** The last line with a name wins. Returns false if the file cannot be read. */
async function readInto(values: Map<string, string>, path: string, depth = 0): Promise<boolean> {
  const text = depth > includeDepthMax ? undefined : await readOwnedFile(path);
  for (const [, word = '', rest = ''] of text?.matchAll(/^[ \t]*([a-z][\w-]*)[ \t]+(.*)$/gimu) ?? []) {
    const [name, value] = [
      word
        .toLowerCase()
        .replace('slave', 'replica')
        .replace(/^primary/u, 'master'),
      unquote(rest.trim()),
    ];
    if (name !== 'include') values.set(name, value);
    else {
      const files = /[*?[]/u.test(value) ? await Array.fromAsync(glob(value)) : [value];
      for (const file of files.toSorted(byCodeUnit)) await readInto(values, file, depth + 1);
    }
  }
  return text !== undefined;
}

/** An invalid number of seconds has the default, so that a stop still works. Validation refuses it. */
const millisecondsOf = (seconds: string | undefined, fallback: number): number =>
  (/^\d+$/u.test(seconds ?? '') && Number(seconds) > 0 ? Number(seconds) : fallback) * 1000;

export async function readSettings(parameters: AgentCall['parameters']): Promise<Settings> {
  const config = parameters['config'] || '/etc/redis/redis.conf';
  const values = new Map<string, string>();
  const isReadable = await readInto(values, config);
  const value = (name: string, fallback = ''): string => values.get(name) ?? fallback;
  const bound = value('bind', '127.0.0.1').replace(/^-/u, '').replace(/\s.*/u, '');
  const directory = value('dir').startsWith('/') ? resolve(value('dir')) : '/var/lib/redis';
  const [aofDirectory, aofName] = [
    `${directory}/${value('appenddirname', 'appendonlydir')}`,
    value('appendfilename', 'appendonly.aof'),
  ];
  return {
    config,
    isReadable,
    program: parameters['bin'] || 'redis-server',
    user: parameters['user'] || 'redis',
    maxLagMs: millisecondsOf(parameters['max_lag'], 10),
    responseMs: millisecondsOf(parameters['response_timeout'], 5),
    host: loopbackFor[bound] ?? bound,
    port: Number(value('port', '6379')),
    socket: value('unixsocket'),
    login: { username: parameters['username'] ?? '', password: parameters['password'] || value('requirepass') },
    replicationLogin: { username: value('masteruser'), password: value('masterauth') },
    directory,
    logFile: value('logfile') && resolve(directory, value('logfile')),
    snapshotFile: `${directory}/${value('dbfilename', 'dump.rdb')}`,
    aofDirectory,
    aofFile: `${directory}/${aofName}`,
    manifest: `${aofDirectory}/${aofName}.manifest`,
    isAofConfigured: value('appendonly').toLowerCase() === 'yes',
    enablesAof: isTrue(parameters['appendonly']),
    hasConfiguredMinimum: value('min-replicas-to-write', '0') !== '0',
  };
}

/** Whether a packaged unit would create this directory at each start. Redis's user can edit the configuration, so root creates no other. */
export const isRuntimeDirectory = (path: string): boolean =>
  /^(?:\/var)?\/run\/(?:redis|valkey)(?:-[^/]*)?$/u.test(path);
