/** Debian's layout of PostgreSQL: finds a database cluster, edits its settings, and takes it away from systemd. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, chmodSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { oldestPostgresql } from '../../recipes/services.ts';
import { type LocalServer, runAs } from './local-server.ts';

const settingsRoot = '/etc/postgresql';

/** A test of the failover often cuts the power within seconds of the set-up. */
const durably = { flush: true };

const installedClusters = (): readonly string[] =>
  globSync('*/*/postgresql.conf', { cwd: settingsRoot }).map(dirname).toSorted();

export const configOf = (cluster: string): string => join(settingsRoot, cluster, 'postgresql.conf');

const readSetting = (server: Pick<LocalServer, 'owner' | 'bin' | 'config'>, name: string): string =>
  runAs(server.owner, [join(server.bin, 'postgres'), '-C', name, '-c', `config_file=${server.config}`]);

/** The recipe's parameters for a database cluster such as `15/main`. */
export function describeCluster(wanted: string | undefined): readonly string[] {
  const installed = installedClusters();
  const cluster = wanted ?? (installed.length === 1 ? installed[0] : undefined);
  if (installed.length === 0)
    throw new SystoleError('notFound', `${settingsRoot} has no database cluster; install the package postgresql`);
  if (cluster === undefined || !installed.includes(cluster))
    throw new SystoleError('invalid', `specify --cluster with one of: ${installed.join(', ')}`);
  const [version = '', name = ''] = cluster.split('/');
  if (Number(version) < oldestPostgresql)
    throw new SystoleError('refused', `PostgreSQL ${version} is too old; upgrade to ${oldestPostgresql} or later`);
  const server = { owner: 'postgres', bin: `/usr/lib/postgresql/${version}/bin`, config: configOf(cluster) };
  const port = readSetting(server, 'port');
  return [
    `version=${version}`,
    `cluster=${name}`,
    `pgdata=${readSetting(server, 'data_directory')}`,
    ...(port === '5432' ? [] : [`port=${port}`]),
  ];
}

function appendMissing(path: string, lines: readonly string[]): void {
  const present = readFileSync(path, 'utf8').split('\n');
  const missing = lines.filter((line) => !present.includes(line));
  if (missing.length > 0)
    appendFileSync(path, `\n# Added by systole postgresql setup\n${missing.join('\n')}\n`, durably);
}

/** Lets the standby and the clients connect. Rules that the operator has written take precedence. */
export function allowConnections(server: LocalServer, user: string): void {
  if (readSetting(server, 'listen_addresses') !== '*') {
    const path = join(dirname(server.config), 'conf.d', 'systole.conf');
    writeFileSync(
      path,
      "# The floating IP address is added while the server is running.\nlisten_addresses = '*'\n",
      durably,
    );
    chmodSync(path, 0o644);
    const addresses = readSetting(server, 'listen_addresses');
    if (addresses !== '*')
      throw new SystoleError(
        'refused',
        `listen_addresses is set to '${addresses}', which overrides ${path}; set it to '*'`,
      );
  }
  appendMissing(readSetting(server, 'hba_file'), [
    `host replication ${user} samenet scram-sha-256`,
    'host all all samenet scram-sha-256',
  ]);
}

function systemctl(...args: readonly string[]): void {
  if (!existsSync('/run/systemd/system')) return;
  const { status, stderr, error } = spawnSync('systemctl', args, { encoding: 'utf8' });
  if (status !== 0)
    throw new SystoleError('failed', `systemctl ${args.join(' ')} failed: ${error?.message ?? stderr.trim()}`);
}

const unitOf = ({ config }: LocalServer): string =>
  `postgresql@${relative(settingsRoot, dirname(config)).replace('/', '-')}`;

export const stopUnit = (server: LocalServer): void => systemctl('stop', unitOf(server));

/** Afterwards, neither a boot, a package update nor pg_ctlcluster starts the server. Its unit must be stopped. */
export function disableUnit(server: LocalServer): void {
  writeFileSync(join(dirname(server.config), 'start.conf'), '# The cluster starts this server.\ndisabled\n', durably);
  systemctl('disable', unitOf(server));
  // The disabled unit no longer depends on postgresql.service, which other database clusters still need.
  if (installedClusters().length === 1) systemctl('disable', '--now', 'postgresql');
}
