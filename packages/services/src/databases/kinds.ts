/** The kinds of databases. A new kind needs a row here, a driver for its agent, and the inspection of its server in `machine`. */
import type { Definition, OptionKey } from '../definition/options.ts';

export type Parameters = Readonly<Record<string, string>>;

export interface KindDescription {
  readonly title: string;
  /** The type of its agent, whose provider is `systole`. */
  readonly agent: string;
  /** Debian's packages. */
  readonly packages: string;
  /** The options that only some kinds have, each with the agent's parameter that it decides, if any. */
  readonly options: Readonly<Partial<Record<OptionKey, string | true>>>;
  /** The parameters that every resource has. */
  readonly parameters: Parameters;
  /** Selects the parameters that describe the installation. An inspection of the first primary supplies them. */
  readonly installed: (parameters: Parameters) => Parameters;
  /** The options that select this installation on a node with several, unless it is the usual one. */
  readonly selectors?: (parameters: Parameters) => Definition;
  /** The parameters through which its agent learns the nodes, and the floating IP address, which then cannot change. */
  readonly nodesParameter?: string;
  readonly addressParameter?: string;
  /** With this parameter, the agent runs in a mode that no definition describes. */
  readonly foreignParameter?: string;
  /** In seconds. */
  readonly timeouts: Readonly<
    Record<'start' | 'stop' | 'promote' | 'demote' | 'notify' | 'monitor' | 'monitorPromoted', number>
  >;
  /** Meta attributes of the clone. A value in `rsc_defaults` takes precedence. */
  readonly policies: Parameters;
  /** The address starts after the promotion, which disconnects all clients. */
  readonly awaitsPromotion: boolean;
  /** Its setup rehearses on a temporary server. */
  readonly isRehearsed: boolean;
  /** The path of the settings that must be the same on all nodes. */
  readonly settingsOf: (parameters: Parameters) => string;
}

const only =
  (...names: readonly string[]) =>
  (parameters: Parameters): Parameters =>
    Object.fromEntries(Object.entries(parameters).filter(([name]) => names.includes(name)));

/** Debian's database cluster, such as `15/main`. */
export const postgresqlClusterOf = ({ config = '' }: Parameters): string | undefined =>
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

const postgresql: KindDescription = {
  title: 'PostgreSQL',
  agent: 'pgsql',
  packages: 'postgresql',
  options: { tls: 'require_tls', strict: 'strict_sync', allow: true, cluster: true },
  parameters: { socketdir: '/run/postgresql', repuser: 'replicator' },
  installed: (parameters) => {
    const cluster = postgresqlClusterOf(parameters);
    return { ...(cluster !== undefined && postgresqlPaths(cluster)), ...only('pgdata', 'pgport')(parameters) };
  },
  selectors: (parameters) => {
    const cluster = postgresqlClusterOf(parameters);
    return cluster === undefined || cluster.endsWith('/main') ? {} : { cluster };
  },
  nodesParameter: 'node_list',
  addressParameter: 'master_ip',
  foreignParameter: 'rep_mode',
  // A promotion replays the remaining WAL, which can take long. The agent itself notices if that hangs.
  timeouts: { start: 60, stop: 60, promote: 3600, demote: 60, notify: 60, monitor: 60, monitorPromoted: 60 },
  policies: { priority: '10', 'self-healing': 'true' },
  awaitsPromotion: false,
  isRehearsed: false,
  settingsOf: ({ config, pgdata = '' }) => config?.replace(/\/[^/]*$/u, '') ?? pgdata,
};

const mariadb: KindDescription = {
  title: 'MariaDB',
  agent: 'mariadb',
  packages: 'mariadb-server and mariadb-backup',
  options: { strict: 'strict' },
  parameters: {},
  installed: only('port', 'credentials'),
  timeouts: { start: 120, stop: 300, promote: 60, demote: 60, notify: 30, monitor: 60, monitorPromoted: 30 },
  policies: { priority: '10' },
  awaitsPromotion: true,
  isRehearsed: true,
  settingsOf: ({ config = '/etc/mysql/mariadb.conf.d' }) => config,
};

const redis: KindDescription = {
  title: 'Redis',
  agent: 'redis',
  packages: 'redis-server or valkey-server',
  options: { tls: 'tls', 'server-config': true },
  parameters: { appendonly: 'true' },
  installed: only('config', 'bin', 'user', 'credentials'),
  selectors: ({ config = '' }) =>
    /^(?:\/etc\/(redis|valkey)\/\1\.conf)?$/u.test(config) ? {} : { 'server-config': config },
  timeouts: { start: 60, stop: 120, promote: 30, demote: 60, notify: 30, monitor: 30, monitorPromoted: 30 },
  policies: { priority: '10' },
  awaitsPromotion: false,
  isRehearsed: false,
  settingsOf: ({ config = '/etc/redis/redis.conf' }) => config,
};

export const databaseNames = ['postgresql', 'mariadb', 'redis'] as const;

/** The value of the option `database`. */
export type DatabaseName = (typeof databaseNames)[number];

export const databaseKinds: Readonly<Record<DatabaseName, KindDescription>> = { postgresql, mariadb, redis };

/** False for an option that only other kinds have. */
export const hasOption = (name: DatabaseName, key: OptionKey): boolean =>
  key in databaseKinds[name].options || databaseNames.every((one) => !(key in databaseKinds[one].options));

export const credentialsDirectory = (resource: string): string => `/etc/systole/databases/${resource}`;
