/** Runs queries and programs of the PostgreSQL server on this machine, as its system user. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { parseBoolean } from '@systole/cib';
import { fail, ok, type Result, SystoleError } from '@systole/kernel';
import { type Ran, runFileSync } from '../system/run-file.ts';

/** Long enough for crash recovery, or a shutdown checkpoint, of a large database. */
const controlTimeoutS = 3600;
const queryTimeoutMs = 30_000;

/** The SQL condition for the agent's own replication slots (`ra/agents/pgsql/slots.sh`). */
export const isAgentSlot = "starts_with(slot_name::text, 'systole_standby')";

export interface LocalServer {
  readonly bin: string;
  readonly data: string;
  readonly config: string;
  readonly port: string;
  readonly owner: string;
  readonly socketDirectory: string;
  readonly logfile: string;
  /** The replication user, and the floating IP address to which it connects. */
  readonly user: string;
  readonly address: string;
  readonly connectionOptions: string;
  readonly isTlsRequired: boolean;
}

/** The server that the parameters of an `ocf:systole:pgsql` resource describe. */
export function serverOf(parameters: ReadonlyMap<string, string>): LocalServer {
  const data = parameters.get('pgdata') ?? '';
  return {
    bin: dirname(parameters.get('pgctl') ?? ''),
    data,
    config: parameters.get('config') ?? join(data, 'postgresql.conf'),
    port: parameters.get('pgport') ?? '5432',
    owner: parameters.get('pgdba') ?? 'postgres',
    socketDirectory: parameters.get('socketdir') ?? '/run/postgresql',
    logfile: parameters.get('logfile') ?? '/var/log/postgresql/systole-setup.log',
    user: parameters.get('repuser') ?? 'postgres',
    address: parameters.get('master_ip') ?? '',
    connectionOptions: parameters.get('primary_conninfo_opt') ?? '',
    isTlsRequired: parseBoolean(parameters.get('require_tls') ?? '') === true,
  };
}

export function needRoot(): void {
  if (process.geteuid?.() !== 0) throw new SystoleError('permission', 'this command must be run as root');
}

const spawnAs = (owner: string, argv: readonly string[], input = '', timeout?: number): Ran =>
  runFileSync('runuser', ['-u', owner, '--', ...argv], {
    cwd: '/',
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
    input,
    timeout,
  });

/** Secrets belong in `input`, because other users can see arguments. @throws SystoleError if the program fails. */
export function outputAs(owner: string, argv: readonly string[], input?: string, timeoutMs?: number): string {
  const { status, stdout, stderr, error } = spawnAs(owner, argv, input, timeoutMs);
  if (status !== 0) throw new SystoleError('failed', `${argv[0]} failed: ${error?.message ?? stderr.trim()}`);
  return stdout;
}

/** Like `outputAs`, without the trailing newline. */
export const runAs = (...args: Parameters<typeof outputAs>): string => outputAs(...args).trimEnd();

/** Returns one line for each row. */
export function query(server: LocalServer, statements: string, database = 'postgres'): string {
  const connection = ['-h', server.socketDirectory, '-p', server.port, '-d', database];
  const argv = [join(server.bin, 'psql'), '-XwqAt', '-v', 'ON_ERROR_STOP=1', ...connection];
  return runAs(server.owner, argv, statements, queryTimeoutMs);
}

/** Runs a statement on the primary as the standby would. */
export function askPrimary(server: LocalServer, settings: string, statement: string): Result<string, string> {
  const { owner, bin, address, port, user, connectionOptions } = server;
  const tls = server.isTlsRequired ? 'sslmode=require channel_binding=require' : '';
  const connection = `host=${address} port=${port} user=${user} connect_timeout=10 ${tls} ${connectionOptions} ${settings}`;
  const argv = [join(bin, 'psql'), '-XwqAt', '-d', connection, '-c', statement];
  const { status, stdout, stderr, error } = spawnAs(owner, argv, '', queryTimeoutMs);
  const [cause = ''] = (error?.message ?? stderr).split('\n');
  return status === 0 ? ok(stdout.trim()) : fail(cause.replace(/^.*(?:failed|FATAL): +/, ''));
}

export const mayWrite = ({ owner }: Pick<LocalServer, 'owner'>, path: string): boolean =>
  spawnAs(owner, ['test', '-w', path]).status === 0;

export const hasDatabase = ({ data }: LocalServer): boolean => existsSync(join(data, 'base'));

export const isRunning = ({ owner, bin, data }: LocalServer): boolean =>
  spawnAs(owner, [join(bin, 'pg_ctl'), 'status', '-D', data]).status === 0;

/** It must be running. */
export const isPrimary = (server: LocalServer): boolean => query(server, 'SELECT pg_is_in_recovery()') === 'f';

const control = ({ owner, bin, data }: LocalServer, ...args: readonly string[]): string =>
  runAs(owner, [join(bin, 'pg_ctl'), ...args, '-s', '-w', '-t', String(controlTimeoutS), '-D', data]);

export function start(server: LocalServer, options = ''): void {
  // If this fails, so does the start, and its log has the cause.
  if (!existsSync(server.socketDirectory)) runFileSync('install', ['-d', '-o', server.owner, server.socketDirectory]);
  try {
    control(server, 'start', '-l', server.logfile, '-o', `-c config_file=${server.config} ${options}`);
  } catch (error) {
    throw new SystoleError('failed', `PostgreSQL did not start; see ${server.logfile}`, { cause: error });
  }
}

export function reload(server: LocalServer): void {
  if (isRunning(server)) control(server, 'reload');
}

export function stop(server: LocalServer): void {
  if (isRunning(server)) control(server, 'stop', '-m', 'fast');
}

/** The server as it is running. Its port may have been changed in the configuration since it started. */
export function asRunning(server: LocalServer): LocalServer {
  const port = runAs(server.owner, ['sed', '-n', '4p', join(server.data, 'postmaster.pid')]).trim();
  return /^\d+$/.test(port) ? { ...server, port } : server;
}

/** A stopped server is started for the duration of `work`, without listening on the network. */
export function whileRunning<Value>(server: LocalServer, work: () => Value): Value {
  if (isRunning(server)) return work();
  start(server, '-c listen_addresses=');
  try {
    return work();
  } finally {
    stop(server);
  }
}

/** Describes what a freshly initialized server would not have. It must be running. */
export function contentsOf(server: LocalServer): readonly string[] {
  // Objects that initdb creates have IDs below 16384.
  const lines = (statements: string, database?: string): readonly string[] =>
    query(server, statements, database).split('\n').filter(Boolean);
  return [
    ...lines(`SELECT 'the database ' || datname FROM pg_database WHERE oid >= 16384;
      SELECT 'the role ' || rolname FROM pg_roles WHERE oid >= 16384`),
    ...['postgres', 'template1'].flatMap((database) =>
      lines(
        `SELECT relname || ' in the database ${database}' FROM pg_class WHERE oid >= 16384 AND relkind NOT IN ('i', 't');
        SELECT proname || '() in the database ${database}' FROM pg_proc WHERE oid >= 16384;
        SELECT 'large objects in the database ${database}' FROM pg_largeobject_metadata LIMIT 1`,
        database,
      ),
    ),
  ];
}
