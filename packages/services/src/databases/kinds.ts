/** The kinds of databases. A new kind needs a row here, a driver for its agent, and the inspection of its server in `machine`. */
import { type DatabaseName, databaseNames } from '@systole/ra/traits';
import { mariadbSettings, postgresqlSettings, redisSettings, type SettingRules } from './setting-rules.ts';

export { type DatabaseName, databaseNames };

export type Parameters = Readonly<Record<string, string>>;

type Selector = 'cluster' | 'server-config';

export interface KindDescription {
  readonly title: string;
  /** The type of its agent, whose provider is `systole`. */
  readonly agent: string;
  /** Debian's packages. */
  readonly packages: string;
  /** The options that only some kinds have, each with the agent's parameter that it decides, if any. */
  readonly options: Readonly<Record<string, string | true>>;
  /** The parameters that every resource has. */
  readonly parameters: Parameters;
  /** Selects the parameters that describe the installation. An inspection of the first primary supplies them. */
  readonly installed: (parameters: Parameters) => Parameters;
  /** The option that selects one of several servers on a node. */
  readonly selector?: Selector;
  /** Its value for the server with these parameters, unless that is the usual server. */
  readonly selected?: (parameters: Parameters) => string | undefined;
  /** Whether a definition may mean the server with these parameters. */
  readonly selects: (definition: Readonly<Partial<Record<Selector, string>>>, parameters: Parameters) => boolean;
  /** A service with this name has these IDs. The servers keep their state under them, also after a removal. */
  readonly fixedIds?: { readonly service: string; readonly server: string; readonly address: string };
  /** The parameters through which its agent learns the nodes, and the floating IP address, which then cannot change. */
  readonly nodesParameter?: string;
  readonly addressParameter?: string;
  /** With this parameter, the agent runs in a mode that no definition describes. */
  readonly foreignParameter?: string;
  /** What a replication offset counts, in the singular. */
  readonly offsetUnit?: string;
  /** In seconds. */
  readonly timeouts: Readonly<
    Record<'start' | 'stop' | 'promote' | 'demote' | 'notify' | 'monitor' | 'monitorPromoted', number>
  >;
  /** Meta attributes of the clone. A value in `rsc_defaults` takes precedence. */
  readonly policies: Parameters;
  /** The address starts after the promotion, which disconnects all clients. */
  readonly awaitsPromotion: boolean;
  /** Its probe would take the package's server for a second primary, so a new node is prepared before that. */
  readonly isPreparedForProbe?: true;
  /** Its setup rehearses on a temporary server. */
  readonly isRehearsed: boolean;
  /** The scheme of an application's URL, and the server's port. Only a kind with the option `databases` has them. */
  readonly endpointOf?: (parameters: Parameters) => readonly [scheme: string, port: string];
  /** For the option `settings`. */
  readonly settingRules: SettingRules;
  /** The path of the settings that must be the same on all nodes. */
  readonly settingsOf: (parameters: Parameters) => string;
}

const only =
  (...names: readonly string[]) =>
  (parameters: Parameters): Parameters =>
    Object.fromEntries(Object.entries(parameters).filter(([name]) => names.includes(name)));

/** Debian's database cluster, such as `15/main`. */
const postgresqlClusterOf = ({ config = '' }: Parameters): string | undefined =>
  /^\/etc\/postgresql\/(\d+\/[^/]+)\/postgresql\.conf$/u.exec(config)?.[1];

/** The paths of Debian's layout. */
export function postgresqlPaths(cluster: string): Parameters {
  const [version, name] = cluster.split('/');
  return {
    pgctl: `/usr/lib/postgresql/${version}/bin/pg_ctl`,
    config: `/etc/postgresql/${cluster}/postgresql.conf`,
    logfile: `/var/log/postgresql/postgresql-${version}-${name}.log`,
  };
}

/** Older servers do not tell a client whether they are the primary, which automatic rejoin relies on. */
export const oldestPostgresql = 14;

const postgresql: KindDescription = {
  title: 'PostgreSQL',
  agent: 'pgsql',
  packages: 'postgresql',
  options: { tls: 'require_tls', strict: 'strict_sync', allow: true, cluster: true, databases: true },
  parameters: { socketdir: '/run/postgresql', repuser: 'replicator' },
  installed: (parameters) => {
    const cluster = postgresqlClusterOf(parameters);
    return { ...(cluster !== undefined && postgresqlPaths(cluster)), ...only('pgdata', 'pgport')(parameters) };
  },
  selector: 'cluster',
  selected: (parameters) => postgresqlClusterOf(parameters)?.replace(/.*\/main$/u, '') || undefined,
  selects: ({ cluster }, parameters) => cluster === undefined || cluster === postgresqlClusterOf(parameters),
  fixedIds: { service: 'database', server: 'pgsql', address: 'address' },
  nodesParameter: 'node_list',
  addressParameter: 'master_ip',
  foreignParameter: 'rep_mode',
  // A promotion replays the remaining WAL, which can take long. The agent itself notices if that hangs.
  timeouts: { start: 60, stop: 60, promote: 3600, demote: 60, notify: 60, monitor: 60, monitorPromoted: 60 },
  policies: { priority: '10', 'self-healing': 'true' },
  awaitsPromotion: false,
  isPreparedForProbe: true,
  isRehearsed: false,
  endpointOf: ({ pgport = '5432' }) => ['postgresql', pgport],
  settingRules: postgresqlSettings,
  settingsOf: ({ config, pgdata = '' }) => config?.replace(/\/[^/]*$/u, '') ?? pgdata,
};

const mariadb: KindDescription = {
  title: 'MariaDB',
  agent: 'mariadb',
  offsetUnit: 'transaction',
  packages: 'mariadb-server and mariadb-backup',
  options: { strict: 'strict', databases: true },
  parameters: {},
  installed: only('port', 'credentials'),
  selects: (_, { config }) => config === undefined,
  timeouts: { start: 120, stop: 300, promote: 60, demote: 60, notify: 30, monitor: 60, monitorPromoted: 30 },
  policies: { priority: '10' },
  awaitsPromotion: true,
  isRehearsed: true,
  endpointOf: ({ port = '3306' }) => ['mysql', port],
  settingRules: mariadbSettings,
  settingsOf: ({ config = '/etc/mysql/mariadb.conf.d' }) => config,
};

const isUsualRedis = (config = ''): boolean => /^(?:\/etc\/(redis|valkey)\/\1\.conf)?$/u.test(config);

const redis: KindDescription = {
  title: 'Redis',
  agent: 'redis',
  offsetUnit: 'byte',
  packages: 'redis-server or valkey-server',
  options: { tls: 'tls', strict: 'strict', 'server-config': true },
  parameters: { appendonly: 'true' },
  installed: only('config', 'bin', 'user', 'credentials'),
  selector: 'server-config',
  selected: ({ config }) => (isUsualRedis(config) ? undefined : config),
  selects: ({ 'server-config': wanted }, { config = '/etc/redis/redis.conf' }) =>
    wanted === undefined ? isUsualRedis(config) : wanted === config,
  timeouts: { start: 60, stop: 120, promote: 30, demote: 60, notify: 30, monitor: 30, monitorPromoted: 30 },
  policies: { priority: '10' },
  awaitsPromotion: false,
  isRehearsed: false,
  settingRules: redisSettings,
  settingsOf: ({ config = '/etc/redis/redis.conf' }) => config,
};

export const databaseKinds: Readonly<Record<DatabaseName, KindDescription>> = { postgresql, mariadb, redis };

/** False for an option that only other kinds have. */
export const hasOption = (name: DatabaseName, key: string): boolean =>
  key in databaseKinds[name].options || databaseNames.every((one) => !(key in databaseKinds[one].options));

export const credentialsDirectory = (resource: string): string => `/etc/systole/databases/${resource}`;
