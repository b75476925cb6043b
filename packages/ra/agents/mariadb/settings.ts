/** What the `mariadb` agent derives from its parameters and from the server's option files, including the server's command line. */
import { basename, resolve } from 'node:path';
import { credentialFiles } from '../../drivers/replication/credentials.ts';
import { isTrue } from '../../src/ocf-values.ts';
import {
  dataDirectoryOf,
  isEnabled,
  isLoopbackOnly,
  type MariadbOptions,
} from '../../src/replication/mariadb-options.ts';
import type { AgentCall } from '../../src/resident.ts';
import { standbyDomain } from './gtid.ts';

export interface Settings {
  /** The option that selects the option file, or nothing. It must be a program's first argument. */
  readonly defaults: readonly string[];
  readonly config: string | undefined;
  readonly user: string;
  readonly credentials: string;
  readonly certificate: string;
  readonly key: string;
  /** It overrides the option files. */
  readonly port: string | undefined;
  readonly copyPort: number;
  readonly isStrict: boolean;
  readonly maxLagMs: number;
  readonly responseMs: number;
}

export const numericParameters = { copy_port: 4444, max_lag: 10, response_timeout: 5 } as const;

export const isPositive = (text: string): boolean => /^0*[1-9]\d*$/u.test(text);

/** An invalid number has the default, so that a stop still works. Validation refuses it. */
export function readSettings(parameters: AgentCall['parameters']): Settings {
  const number = (name: keyof typeof numericParameters): number =>
    isPositive(parameters[name] ?? '') ? Number(parameters[name]) : numericParameters[name];
  const [config, credentials] = [parameters['config'] || undefined, parameters['credentials'] ?? ''];
  return {
    defaults: config === undefined ? [] : [`--defaults-file=${config}`],
    config,
    user: parameters['user'] || 'mysql',
    credentials,
    certificate: `${credentials}/${credentialFiles.certificate}`,
    key: `${credentials}/${credentialFiles.key}`,
    port: parameters['port'] || undefined,
    copyPort: number('copy_port'),
    isStrict: isTrue(parameters['strict']),
    maxLagMs: number('max_lag') * 1000,
    responseMs: number('response_timeout') * 1000,
  };
}

/** What the running server was started with. */
export interface Layout {
  readonly directory: string;
  /** The agent's own directory. It is inside the data directory, so that files move between them without being copied. */
  readonly work: string;
  readonly socket: string;
  readonly port: number;
  readonly bindAddress: string;
  /** The name of the binary logs, without the directory and the number. */
  readonly binaryLog: string;
  readonly errorLog: string;
  readonly runsEvents: boolean;
}

export const relayLog = 'systole-relay';
/** While this file is in the agent's directory, the binary log proves nothing: the server may have run outside the cluster, without one. */
export const unverified = 'unverified';
/** While this file is there, a standby does not sync each write. It has the stamp of the last schema that is known to be on disk. */
export const unsynced = 'unsynced';
/** The server's copy of the cluster's certificate and key. AppArmor does not let it read the originals. */
export const identity = 'identity.pem';
const workName = '.systole';

/** Debian's server logs to the journal. Its logrotate file covers `mariadb.log`. */
export function layoutOf(options: MariadbOptions): Layout {
  const directory = dataDirectoryOf(options);
  const errorLog = resolve(directory, options.get('log-error') || 'mariadb.log');
  return {
    directory,
    work: `${directory}/${workName}`,
    socket: resolve(directory, options.get('socket') || '/run/mysqld/mysqld.sock'),
    port: Number(options.get('port') || 3306),
    bindAddress: isLoopbackOnly(options) ? '*' : options.get('bind-address') || '*',
    binaryLog: basename(options.get('log-bin') || 'mariadb-bin').replace(/\.[^.]*$/u, ''),
    errorLog: basename(errorLog).includes('.') ? errorLog : `${errorLog}.err`,
    runsEvents: isEnabled(options, 'event-scheduler'),
  };
}

/** Makes commits wait for a standby indefinitely. By default, they stop waiting after 10 s. */
export const semiSyncTimeoutMs = 4_294_967_295;

/** The guarantee depends on these. A standby relaxes the syncs when it begins to replicate. Small relay logs are read quickly after a restart. */
const required =
  `--log-slave-updates --binlog-format=ROW --sync-binlog=1 --sync-relay-log=1 --innodb-flush-log-at-trx-commit=1
  --gtid-strict-mode --gtid-domain-id=${standbyDomain} --skip-slave-start --read-only --relay-log=${relayLog} --relay-log-index=${relayLog}.index
  --max-relay-log-size=8M --relay-log-space-limit=0 --relay-log-purge --skip-relay-log-recovery --skip-rpl-semi-sync-master-enabled --skip-rpl-semi-sync-slave-enabled
  --rpl-semi-sync-master-wait-point=AFTER_SYNC --rpl-semi-sync-slave-kill-conn-timeout=1 --ssl
  --ignore-db-dirs=${workName} --ignore-db-dirs=lost+found`.split(/\s+/u);

/** The option files override these. */
const preferred = {
  // One thread cannot apply what concurrent clients commit, and a promotion waits for the backlog.
  'slave-parallel-threads': '4',
  // A strict standby syncs its relay log after each event, and the statement's text would be one more of those.
  'replicate-annotate-row-events': 'OFF',
  'slave-net-timeout': '10',
  'max-binlog-size': '100M',
  // Since 11.4, a server without replicas would never delete a binary log.
  'slave-connections-needed-for-purge': '0',
};

export function serverArguments(settings: Settings, options: MariadbOptions): readonly string[] {
  const { work, socket, port, bindAddress, binaryLog, errorLog, runsEvents } = layoutOf(options);
  const expires = options.has('expire-logs-days') || options.has('binlog-expire-logs-seconds');
  return [
    ...settings.defaults,
    ...Object.entries(preferred).flatMap(([name, value]) => (options.has(name) ? [] : `--loose-${name}=${value}`)),
    ...(expires ? [] : ['--expire-logs-days=10']),
    ...(options.get('ssl-cert') ? [] : [`--ssl-cert=${work}/${identity}`, `--ssl-key=${work}/${identity}`]),
    ...(runsEvents ? ['--event-scheduler=OFF'] : []),
    ...required,
    `--user=${settings.user}`,
    `--socket=${socket}`,
    `--port=${port}`,
    `--bind-address=${bindAddress}`,
    `--log-bin=${binaryLog}`,
    `--log-error=${errorLog}`,
    `--init-file=${work}/init.sql`,
  ];
}
