/** The distribution's Redis or Valkey server on this machine. It reads the configuration as the agent does. */
import { randomBytes } from 'node:crypto';
import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { connect, type Reply } from '@systole/ra/redis/connection';
import { parseInfo } from '@systole/ra/redis/info';
import { operatorsValues, readConfiguration, readSettings, type Settings } from '@systole/ra/redis/settings';
import { checkRedis, withAddedSettings, withoutAddedSettings } from '@systole/services/databases/redis-checks';
import { readConfig, replaceConfig } from '../postgresql/config-files.ts';
import { runAs } from '../postgresql/local-server.ts';
import { runFileSync } from '../system/run-file.ts';
import type { LocalDatabase } from './local-database.ts';
import { redisSettings } from './redis-settings.ts';

const products = ['redis', 'valkey'];
const responseMs = 10_000;
/** Saving a large data set. */
const shutdownMs = 3_600_000;
const exitPollMs = 50;
/** A snapshot without keys has only a header, which is smaller than this. */
const headerBytesMax = 1024;
/** A standby's own configuration files get this suffix. */
const savedSuffix = '.before-systole';

async function send(settings: Settings, command: readonly string[], timeoutMs = responseMs): Promise<Reply> {
  const connection = connect(settings, new AbortController().signal);
  return await connection.send(command, timeoutMs).finally(connection.close);
}

/** In a snapshot, the keys of each database follow the bytes FE, its number, and FB. */
function hasKeys(path: string): boolean {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0 || size > headerBytesMax) return size > 0;
  const text = readFileSync(path, 'latin1');
  return !/^(?:REDIS|VALKEY)/u.test(text) || /þ.{1,2}û|\*\d+\r\n\$/su.test(text);
}

async function contentsOf(settings: Settings): Promise<readonly string[]> {
  const { type, text } = await send(settings, ['INFO']);
  const info = type === 'answer' ? parseInfo(text, settings.port) : undefined;
  if (info?.isLoading === false) return info.keys === 0 ? [] : [info.keys === 1 ? '1 key' : `${info.keys} keys`];
  const logs = globSync('*.{rdb,aof}', { cwd: settings.aofDirectory }).map(
    (name) => `${settings.aofDirectory}/${name}`,
  );
  return [settings.snapshotFile, settings.aofFile, ...logs].some(hasKeys) ? [`data in ${settings.directory}`] : [];
}

/** The settings that decide which data a restart loads. */
async function runningSettings(settings: Settings): Promise<Readonly<Record<string, string>> | string | undefined> {
  const values: Record<string, string> = {};
  for (const name of ['dir', 'dbfilename', 'appendonly', 'replicaof']) {
    const { type, text } = await send(settings, ['CONFIG', 'GET', name]);
    if (type === 'silent') return undefined;
    if (type !== 'answer') return text || 'it closes the connection';
    values[name] = text.slice(name.length + 1);
  }
  return values;
}

/** A server without save points would exit without saving. */
async function stop(settings: Settings, stopUnit: () => void): Promise<void> {
  const { type, text } = await send(settings, ['SAVE'], shutdownMs);
  if (type === 'error' && !/in progress|unknown command/u.test(text))
    throw new SystoleError('failed', `Redis cannot save its data in ${settings.directory}: ${text}`);
  await send(settings, ['CONFIG', 'SET', 'save', '3600 1']);
  stopUnit();
  const shutdown = await send(settings, ['SHUTDOWN', 'SAVE'], shutdownMs);
  if (shutdown.type === 'error') throw new SystoleError('failed', `Redis does not shut down: ${shutdown.text}`);
  while ((await send(settings, ['PING'])).type === 'closed') await sleep(exitPollMs);
}

/** The second setting is always invalid, so no server starts. */
const supportsTls = (program: string): boolean =>
  /tls-port[^]*integer/u.test(runFileSync(program, ['--tls-port', 'x', '--maxmemory', 'x']).stderr);

/** Debian's `redis-server@` instances share one directory by default. */
async function neighborsOf({ config, directory }: Settings): Promise<readonly string[]> {
  const { files } = await readConfiguration(config);
  const found: string[] = [];
  for (const path of globSync(`${dirname(config)}/*.conf`).filter((one) => !files.has(one))) {
    const { values } = await readConfiguration(path);
    if (values.get('appendonly') === 'yes' && resolve(values.get('dir') ?? '') === directory) found.push(path);
  }
  return found;
}

function findConfig(wanted: string | undefined): string | undefined {
  const found = (wanted === undefined ? products.map((name) => `/etc/${name}/${name}.conf`) : [wanted]).filter(
    existsSync,
  );
  if (found.length > 1) throw new SystoleError('invalid', `specify --server-config with one of: ${found.join(', ')}`);
  return found[0];
}

export async function localRedis(given: LocalDatabase['parameters']): Promise<LocalDatabase | undefined> {
  const config = findConfig(given['config']);
  if (config === undefined) return undefined;
  const layout = config.includes('valkey') ? { config, bin: 'valkey-server', user: 'valkey' } : { config };
  const parameters = { ...layout, ...given };
  const settings = await readSettings(parameters);
  const { program, user, directory } = settings;
  const version = runFileSync(program, ['--version']);
  if (version.status !== 0) return undefined;
  const [, product = 'Redis', series = ''] = /^(Redis|Valkey)?.* v=(\d+\.\d+)/u.exec(version.stdout) ?? [];
  // Debian's unit for /etc/redis/redis-NAME.conf is redis-server@NAME. Other distributions call theirs redis.
  const [, name = 'redis', instance] = /^(redis|valkey)(?:-(.+))?\.conf$/u.exec(basename(config)) ?? [];
  const isDebian = existsSync(`/lib/systemd/system/${name}-server.service`);
  const isOwn = instance !== undefined || config === `/etc/${name}/${name}.conf`;
  const owner = { owner: user };
  const values = async () => operatorsValues(await readConfiguration(config), settings.credentials);
  const files = async (): Promise<readonly string[]> => {
    const { files: texts } = await readConfiguration(config);
    return [...texts.keys(), ...[(await values()).get('aclfile') ?? []].flat()];
  };
  // The other paths come from a file that the server's user can edit, so root does not write to them.
  const write = (path: string, text: string): void =>
    path === config
      ? replaceConfig(owner, path, text)
      : void runAs(user, ['sh', '-ec', 'umask 027; cat >"$0"; sync "$0"', path], text);
  return {
    parameters: Object.fromEntries(Object.keys(layout).map((key) => [key, given[key] ?? Reflect.get(layout, key)])),
    user,
    unit: isOwn ? `${name}${isDebian ? '-server' : ''}${instance === undefined ? '' : `@${instance}`}` : undefined,
    companions: [],
    dataDirectory: directory,
    settings: redisSettings(parameters, settings),
    isRunning: async () => (await send(settings, ['PING'])).type !== 'silent',
    contents: () => contentsOf(settings),
    inspect: async () => ({
      release: `${product} ${series}`,
      paths: { dir: directory, dbfilename: basename(settings.snapshotFile) },
      ...checkRedis({
        config,
        series,
        values: await values(),
        commands: settings.commands,
        running: await runningSettings(settings),
        directory,
        hasData: (await contentsOf(settings)).length > 0,
        usesTls: given['tls'] === 'true',
        supportsTls: supportsTls(program),
        neighbors: await neighborsOf(settings),
      }),
    }),
    sharedSettings: async () => Object.fromEntries((await files()).map((path) => [path, readConfig(owner, path)])),
    configure: async (shared) => {
      if (shared === undefined) {
        const own = readConfig(owner, config);
        return write(config, withAddedSettings(own, await values(), randomBytes(24).toString('base64url')));
      }
      for (const [path, text] of Object.entries(shared)) {
        const own = existsSync(path) ? readConfig(owner, path) : undefined;
        if (own === text) continue;
        if (own !== undefined) runAs(user, ['sh', '-ec', 'cp -pf "$0" "$0$1"', path, savedSuffix]);
        write(path, text);
      }
    },
    restoreSettings: async (isPrimary) => {
      if (isPrimary) return write(config, withoutAddedSettings(readConfig(owner, config)));
      for (const path of await files())
        if (existsSync(path + savedSuffix)) runAs(user, ['mv', '-f', path + savedSuffix, path]);
    },
    stop: (stopUnit) => stop(settings, stopUnit),
    start: () => Promise.resolve(void runAs(user, [program, config, '--daemonize', 'yes', '--supervised', 'no'])),
  };
}
