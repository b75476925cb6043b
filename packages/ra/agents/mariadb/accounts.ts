/** The agent's accounts. The server creates them at every start, outside the binary log, so the agent needs no administrator's login. */
import { createHmac } from 'node:crypto';
import type { Layout } from './settings.ts';

export const accounts = {
  agent: 'systole_agent',
  backup: 'systole_backup',
  /** Tests the primary, with the privileges of an application. */
  check: 'systole_check',
  /** Reads the position of another node's server. */
  monitor: 'systole_monitor',
  /** Followed by a node's name. The primary has one for each voter. */
  replica: 'systole_replica_',
} as const;

/** A condition on the column `user`. It excludes the accounts of the agent and of a fresh installation. */
export const isOperatorsAccount = `user NOT IN ('', 'root', 'mysql', 'mariadb.sys', 'debian-sys-maint', 'PUBLIC') AND user NOT LIKE 'systole\\_%'`;

/** Each account has its own password. It satisfies the validation plugins, and has at most the 32 characters that old replicas store. */
export const passwordFor = (account: keyof typeof accounts, secret: string): string =>
  `Aa1-Bb2_${createHmac('sha256', secret).update(account).digest('base64url').slice(0, 24)}`;

const checkName = 'mysql.systole_check';

/** The first row is replicated, and the second is not. */
export const checkTable: { readonly name: string; readonly statements: readonly string[] } = {
  name: checkName,
  statements: [
    `CREATE TABLE IF NOT EXISTS ${checkName} (id INT PRIMARY KEY, checks BIGINT) ENGINE = InnoDB`,
    `INSERT IGNORE INTO ${checkName} VALUES (1, 0)`,
  ],
};

const localAccount = (
  account: keyof typeof accounts,
  secret: string,
  grant: string,
  option = '',
): readonly string[] => [
  `CREATE OR REPLACE USER '${accounts[account]}'@'localhost' IDENTIFIED BY '${passwordFor(account, secret)}' PASSWORD EXPIRE NEVER`,
  `GRANT ${grant} TO '${accounts[account]}'@'localhost'${option}`,
];

export const toolAccountStatements = (secret: string): readonly string[] => [
  ...localAccount(
    'backup',
    secret,
    'RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, SLAVE MONITOR, CONNECTION ADMIN ON *.*',
  ),
  ...localAccount('agent', secret, 'ALL ON *.*', ' WITH GRANT OPTION'),
];

/** Creates what the monitor needs to test a primary. */
export const checkStatements = (secret: string): readonly string[] => [
  ...checkTable.statements,
  `INSERT IGNORE INTO ${checkName} VALUES (2, 0)`,
  ...localAccount('check', secret, `SELECT, INSERT, UPDATE, CREATE ON ${checkName}`),
];

type RemoteAccount = 'monitor' | 'replica';

/** During a rotation, an account has two passwords. */
export function identification(account: RemoteAccount, secrets: readonly string[]): string {
  const passwords = secrets.map((secret) => `'${passwordFor(account, secret)}'`);
  return passwords.length === 1
    ? `IDENTIFIED BY ${passwords.join()}`
    : `IDENTIFIED VIA ${passwords.map((one) => `mysql_native_password USING PASSWORD(${one})`).join(' OR ')}`;
}

/** Each statement takes the account's name and its host. The first one makes it work. CONNECTION ADMIN may log in at max_connections. */
export function remoteAccountStatements(account: RemoteAccount, secrets: readonly string[]): readonly string[] {
  const privileges = account === 'replica' ? 'REPLICATION SLAVE' : 'BINLOG MONITOR, SLAVE MONITOR, CONNECTION ADMIN';
  return [
    `GRANT ${privileges} ON *.* TO ?@? ${identification(account, secrets)} REQUIRE SSL`,
    'ALTER USER ?@? PASSWORD EXPIRE NEVER ACCOUNT UNLOCK',
    ...(account === 'monitor' ? ['GRANT SELECT (db, name, status) ON mysql.event TO ?@?'] : []),
  ];
}

/** The statements of `--init-file`, one on each line. `gtids` is the state of a copy that starts for the first time. `shared` are the secrets between the nodes. */
export function initStatements(
  secret: string,
  gtids: string | undefined,
  shared: readonly string[] = [secret],
): string {
  return [
    `SET SESSION sql_log_bin = 0, autocommit = 1, sql_mode = '', sql_safe_updates = 0, sql_big_selects = 1, enforce_storage_engine = NULL`,
    'SET SESSION TRANSACTION READ WRITE',
    ...(gtids === undefined ? [] : ['RESET MASTER', `SET GLOBAL gtid_binlog_state = '${gtids}'`]),
    ...remoteAccountStatements('monitor', shared).map((one) => one.replace('?@?', `'${accounts.monitor}'@'%'`)),
    ...checkStatements(secret),
    // Last, so that the agent's login proves that all statements have succeeded.
    ...toolAccountStatements(secret),
  ]
    .map((statement) => `${statement};\n`)
    .join('');
}

/** The option file for MariaDB's own tools. Since 11.4, they would verify the server's certificate even on the socket, and refuse its name. */
export function clientOptions(secret: string, { socket }: Layout, config: string | undefined): string {
  const group = (name: string, account: keyof typeof accounts): string =>
    `[${name}]\nuser=${accounts[account]}\npassword=${passwordFor(account, secret)}\nhost=localhost\nsocket=${socket}\nloose-skip-ssl\nloose-skip-ssl-verify-server-cert\n`;
  return `${config === undefined ? '' : `!include ${config}\n`}${group('client', 'agent')}${group('mariadb-backup', 'backup')}`;
}
