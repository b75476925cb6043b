/** The MariaDB server of this node during one action: its sessions, its files and its helper processes. */
import { ignoreCodes } from '@systole/kernel';
import { connectionCutter } from '@systole/linux/native/accepted-connections';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { readCredentials } from '../../drivers/replication/credentials.ts';
import { fullDisk, type Instance, messageOf, readOwnedFile } from '../../drivers/replication/instance.ts';
import { accounts, passwordFor } from './accounts.ts';
import { codeOf, isLoginDenied, NoResponse, type Row, Session, type Values } from './session.ts';
import type { Layout, Settings } from './settings.ts';

/** Another server that is slower than this does not count as a standby. Commits may be waiting for that verdict. */
const peerResponseMs = 2000;
/** What a change may take beyond `response_timeout`. Stopping replication waits 1 s for a dead primary. */
const changeMs = 3000;
const logLinesMax = 40;
const causeLengthMax = 200;

/** Every session variable that the agent's statements depend on, because the option files may change any default. */
const variables = `SET SESSION autocommit = 1, completion_type = 0, sql_mode = '', max_statement_time = 0, sql_safe_updates = 0, sql_big_selects = 1,
  sql_select_limit = 18446744073709551615, sql_auto_is_null = 0, old_mode = '', lock_wait_timeout = 86400, wait_timeout = 3600,
  idle_transaction_timeout = 0, max_session_mem_used = 9223372036854775807, NAMES utf8mb4`;
const unlogged = [
  `${variables}, SESSION sql_log_bin = 0, enforce_storage_engine = NULL`,
  'SET SESSION TRANSACTION READ WRITE',
];

export const nodeOf = (row: Row): string | undefined =>
  row['user']?.startsWith(accounts.replica) === true ? row['user'].slice(accounts.replica.length) : undefined;

/** Includes running events and backups. */
export const isClient = (row: Row): boolean =>
  row['command'] !== 'Daemon' &&
  nodeOf(row) === undefined &&
  !['system user', 'unauthenticated user', accounts.agent, accounts.monitor].includes(row['user'] ?? '');

export class MariadbServer implements Disposable {
  readonly instance: Instance;
  readonly settings: Settings;
  /** Serves full copies to the other nodes. */
  readonly sender: Instance;
  /** Fetches a full copy. */
  readonly receiver: Instance;
  /** The session that holds the global read lock, which ends with the action at the latest. */
  commitLock: Session | undefined;
  #local: Session | undefined;

  constructor(instance: Instance, settings: Settings) {
    this.instance = instance;
    this.settings = settings;
    this.sender = instance.helper('sender');
    this.receiver = instance.helper('receiver');
  }

  [Symbol.dispose](): void {
    this.#local?.[Symbol.dispose]();
    this.commitLock?.[Symbol.dispose]();
    this.commitLock = undefined;
  }

  get layout(): Layout {
    const text = this.instance.marks.get('layout');
    if (text === undefined) throw new Error('MariaDB has not been started');
    return JSON.parse(text) as Layout;
  }

  /** Empty if this node has not been set up. */
  get secret(): string {
    return readCredentials(this.instance.call.parameters)?.password ?? '';
  }

  /** Those of the accounts between the nodes. This node logs in with the first. */
  get sharedSecrets(): readonly string[] {
    return readCredentials(this.instance.call.parameters)?.passwords ?? [];
  }

  /** The option with which MariaDB's tools log in. */
  get toolLogin(): string {
    return `--defaults-${this.settings.config === undefined ? 'extra-' : ''}file=${this.layout.work}/client.cnf`;
  }

  /** Its statements are not replicated. */
  get local(): Session {
    return (this.#local ??= this.openLocal());
  }

  #openSocket(account: 'agent' | 'check', prelude: readonly string[]): Session {
    const login = { user: accounts[account], password: passwordFor(account, this.secret) };
    const target = { address: { path: this.layout.socket }, login, prelude, timeoutMs: this.settings.responseMs };
    return new Session(target, this.instance.call.signal);
  }

  openLocal(): Session {
    return this.#openSocket('agent', unlogged);
  }

  /** It has no privilege that an application lacks, and its statements are replicated. */
  openOrdinary(): Session {
    return this.#openSocket('check', [variables]);
  }

  async openPeer(node: string): Promise<Session> {
    const { work, port } = this.layout;
    const target = {
      address: { host: await this.instance.cluster.addressOf(node), port },
      login: { user: accounts.monitor, password: passwordFor('monitor', this.sharedSecrets[0] ?? '') },
      trusted: (await readOwnedFile(`${work}/trusted.pem`)) ?? '',
      prelude: [variables],
      timeoutMs: peerResponseMs,
    };
    return new Session(target, this.instance.call.signal);
  }

  async change(sql: string, ...values: Values): Promise<void> {
    await this.local.query(sql, values, this.settings.responseMs + changeMs);
  }

  processes(): Promise<readonly Row[]> {
    return this.local.query('SELECT id, user, host, command, state FROM information_schema.processlist');
  }

  /** Killing a client can confirm the commits of others, so only `clients.ts` does that. */
  async kill(sessions: readonly Row[]): Promise<void> {
    for (const { id } of sessions)
      await this.change('KILL CONNECTION ?', Number(id)).catch(ignoreCodes('ER_NO_SUCH_THREAD'));
  }

  /** Closes the sockets of all clients, but not those of the cluster's own `sessions` and of a full copy. */
  async cutClients(sessions: readonly Row[]): Promise<void> {
    const { pid } = this.instance;
    if (pid === undefined) throw new Error('MariaDB is not running');
    const own = sessions.filter((row) => !isClient(row)).map(({ host }) => Number(/:(\d+)$/u.exec(host ?? '')?.[1]));
    const copying = this.sender.pid;
    (await connectionCutter())(pid, (peer, all) =>
      'pid' in peer
        ? peer.pid === process.pid || describeProcesses([peer.pid]).some(({ session }) => session === copying)
        : own.includes(peer.port) && all.filter((one) => 'port' in one && one.port === peer.port).length === 1,
    );
  }

  /** Runs a shell script as the server's user, in the agent's directory. */
  script(text: string, ...args: readonly string[]): Promise<string> {
    return this.instance.runAsUser('sh', '-ec', `umask 077; cd "$0"\n${text}`, this.layout.work, ...args);
  }

  describe(error: unknown): string {
    if (error instanceof NoResponse) return `MariaDB does not respond within ${this.settings.responseMs / 1000} s`;
    if (codeOf(error) === 'ER_CON_COUNT_ERROR')
      return 'MariaDB refuses new connections, because it has reached max_connections; look for a client that leaks them';
    if (isLoginDenied(error))
      return `MariaDB rejects the account ${accounts.agent}; restart the server to create it again`;
    return `MariaDB refuses queries: ${messageOf(error)}`;
  }

  /** The error with which the server has crashed or refused to start. The last errors of one that was killed are unrelated. */
  async exitCause(): Promise<string> {
    const { directory, errorLog } = this.layout;
    const logs = [`${this.instance.runtime}/output`, errorLog];
    const { stdout } = await this.instance.call.run(['tail', '-qn', String(logLinesMax), ...logs]);
    const last = stdout.replace(/^.*\[Note\] Starting MariaDB/su, '');
    const fatal = /(?<=\[ERROR\] ).*(?:got signal|FATAL).*/u.exec(last)?.[0];
    const error = fatal ?? (last.includes('Aborting') ? /(?<=\[ERROR\] ).+/u.exec(last)?.[0] : undefined);
    return (
      (await fullDisk(directory)) ??
      `MariaDB has exited${error === undefined ? '' : `: ${error.slice(0, causeLengthMax)}`}; see ${errorLog}`
    );
  }
}
