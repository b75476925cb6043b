/** Debian's layout of PostgreSQL: finds a database cluster, edits its settings, and takes it away from systemd. */
import { existsSync, globSync, rmSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { SystoleError } from '@systole/kernel';
import type { StandAloneState } from '@systole/procedures/task';
import { oldestPostgresql, type Parameters, postgresqlPaths } from '@systole/services/databases/kinds';
import { runFileSync } from '../system/run-file.ts';
import { readConfig, replaceConfig, replaceHba } from './config-files.ts';
import { isRunning, type LocalServer, reload, runAs, serverOf, start } from './local-server.ts';
import { removePassword, storedPassword } from './replication-user.ts';

const settingsRoot = '/etc/postgresql';

const installedClusters = (): readonly string[] =>
  globSync('*/*/postgresql.conf', { cwd: settingsRoot }).map(dirname).toSorted();

export const configOf = (cluster: string): string => join(settingsRoot, cluster, 'postgresql.conf');

type ServerFiles = Pick<LocalServer, 'owner' | 'bin' | 'config'> & { readonly data?: string };

/** The value that the server would have after a restart. Its configuration file need not name the data directory. */
export function readSetting({ owner, bin, config, data }: ServerFiles, name: string): string {
  // PostgreSQL refuses a directory that does not exist, as that of a new standby may not.
  const directory = data !== undefined && existsSync(data) ? ['-D', data] : [];
  return runAs(owner, [join(bin, 'postgres'), '-C', name, ...directory, '-c', `config_file=${config}`]);
}

/** A database cluster such as `15/main`, and the parameters that describe it. Undefined if PostgreSQL is not installed. */
export function describeCluster(
  wanted: string | undefined,
): { readonly parameters: Parameters; readonly server: LocalServer } | undefined {
  const installed = installedClusters();
  const cluster = wanted ?? (installed.length === 1 ? installed[0] : undefined);
  if (installed.length === 0) return undefined;
  if (cluster === undefined || !installed.includes(cluster))
    throw new SystoleError('invalid', `specify --cluster with one of: ${installed.join(', ')}`);
  const [version = ''] = cluster.split('/');
  if (Number(version) < oldestPostgresql)
    throw new SystoleError('refused', `PostgreSQL ${version} is too old; upgrade to ${oldestPostgresql} or later`);
  const files = { owner: 'postgres', bin: `/usr/lib/postgresql/${version}/bin`, config: configOf(cluster) };
  const [port, data] = [readSetting(files, 'port'), readSetting(files, 'data_directory')];
  const parameters = { ...postgresqlPaths(cluster), pgdata: data, ...(port !== '5432' && { pgport: port }) };
  return { parameters, server: serverOf(new Map(Object.entries(parameters))) };
}

export const readHba = (server: LocalServer): string => readConfig(server, readSetting(server, 'hba_file'));

/** Undefined while the server's configuration has an error. */
export function readableHba(server: LocalServer): string | undefined {
  try {
    return readHba(server);
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

export function editHba(server: LocalServer, edit: (text: string) => string): void {
  const path = readSetting(server, 'hba_file');
  const before = readConfig(server, path);
  const after = edit(before);
  if (after === before) return;
  replaceHba(server, path, after);
  reload(server);
}

const listenFile = ({ config }: LocalServer): string => join(dirname(config), 'conf.d', 'systole.conf');

/** The floating IP address is added while the server is running, so only a wildcard includes it. */
export function listensEverywhere(server: LocalServer, setting = readSetting(server, 'listen_addresses')): boolean {
  const wildcards = ['*', server.address.includes(':') ? '::' : '0.0.0.0'];
  return setting.split(',').some((address) => wildcards.includes(address.trim()));
}

export function listenEverywhere(server: LocalServer): void {
  if (listensEverywhere(server)) return;
  const path = listenFile(server);
  replaceConfig(
    server,
    path,
    "# The floating IP address is added while the server is running.\nlisten_addresses = '*'\n",
  );
  if (!listensEverywhere(server))
    throw new SystoleError(
      'refused',
      `listen_addresses is set to '${readSetting(server, 'listen_addresses')}', which overrides ${path}; set it to '*'`,
    );
}

const hasSystemd = (): boolean => existsSync('/run/systemd/system');

function systemctl(...args: readonly string[]): void {
  if (!hasSystemd()) return;
  const { status, stderr, error } = runFileSync('systemctl', args);
  if (status !== 0)
    throw new SystoleError('failed', `systemctl ${args.join(' ')} failed: ${error?.message ?? stderr.trim()}`);
}

export const isDebianLayout = ({ config }: LocalServer): boolean => config.startsWith(`${settingsRoot}/`);

export const unitOf = ({ config }: LocalServer): string =>
  `postgresql@${relative(settingsRoot, dirname(config)).replace('/', '-')}`;

const startFile = ({ config }: LocalServer): string => join(dirname(config), 'start.conf');

export const isDisabled = (server: LocalServer): boolean =>
  existsSync(startFile(server)) && /^\s*disabled/m.test(readConfig(server, startFile(server)));

export const stopUnit = (server: LocalServer): void => systemctl('stop', unitOf(server));

/** Afterwards, neither a boot, a package update nor pg_ctlcluster starts the server. Its unit must be stopped. */
export function disableUnit(server: LocalServer): void {
  replaceConfig(server, startFile(server), '# The cluster starts this server.\ndisabled\n');
  systemctl('disable', unitOf(server));
  // The disabled unit no longer depends on postgresql.service, which other database clusters still need.
  if (installedClusters().length === 1) systemctl('disable', '--now', 'postgresql');
}

export const standAloneState = (server: LocalServer): Omit<StandAloneState, 'hasAgentState'> => ({
  isRunning: isRunning(server),
  startConf: existsSync(startFile(server)) ? readConfig(server, startFile(server)) : 'auto\n',
  enabledUnits: [unitOf(server), 'postgresql'].filter(
    (unit) => hasSystemd() && runFileSync('systemctl', ['is-enabled', unit]).stdout === 'enabled\n',
  ),
  hasListenFile: existsSync(listenFile(server)),
  hasPassword: storedPassword(server) !== undefined,
});

/** Gives the server back to systemd, and starts it if it was running. */
export function restoreStandAlone(server: LocalServer, before: StandAloneState): void {
  const { startConf, enabledUnits, hasListenFile } = before;
  if (!before.hasPassword) removePassword(server);
  if (!hasListenFile) rmSync(listenFile(server), { force: true });
  replaceConfig(server, startFile(server), startConf);
  if (enabledUnits.length > 0) systemctl('enable', ...enabledUnits);
  systemctl('daemon-reload');
  if (!before.isRunning || isRunning(server)) return;
  if (!hasSystemd() || /^\s*disabled/m.test(startConf)) return start(server);
  systemctl('restart', unitOf(server));
  if (enabledUnits.includes('postgresql') && installedClusters().length === 1) systemctl('start', 'postgresql');
  // The unit ignores a failed start.
  if (!isRunning(server)) throw new SystoleError('failed', `PostgreSQL did not start; see ${server.logfile}`);
}
