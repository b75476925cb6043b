/**
 * The MariaDB agent's code on a server that only simulates its statements. It has the real server's traps: a relay log is discarded when a
 * thread starts while both are stopped, and a waiting commit succeeds when semi-synchronous replication is turned off, or another one is killed.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { expect, onTestFinished } from 'vitest';
import { memberOf, observe } from '../agents/mariadb/driver.ts';
import { parseGtids, primaryIds, standbyIds } from '../agents/mariadb/gtid.ts';
import { MariadbServer } from '../agents/mariadb/server.ts';
import { type Row, Session, type Values } from '../agents/mariadb/session.ts';
import { layoutOf, readSettings, relayLog } from '../agents/mariadb/settings.ts';
import { fakeDaemon } from '../contract/fake-daemon.ts';
import { Instance } from '../drivers/replication/instance.ts';
import type { Member, Server, Steps, View } from '../src/replication/member.ts';
import { callAgent } from './call-agent.ts';

/** The server ID of the first primary. */
export const [lineage] = primaryIds;

const lockingSession = 1;

export class SimulatedMariadb {
  id: number = standbyIds[0];
  /** The last transaction of each server ID in the binary log, which is also what it has applied. */
  readonly log: Map<number, number> = new Map([[lineage, 10]]);
  /** The last transaction in the relay log. */
  received = 10;
  upstream: string | undefined;
  upstreamId: number = lineage;
  /** The IDs of the threads that run. */
  readonly threads: Map<string, number> = new Map();
  /** A lock keeps it from applying its relay log. */
  isBlocked = false;
  /** How often a thread that has started is listed as `Connect`, before it has its name. */
  unnamedListings = 0;
  isReadOnly = true;
  waitsForStandby = false;
  /** The user of each connection, by ID. That of `app` has a commit that waits for a standby. */
  readonly connections: Map<number, string> = new Map();
  readonly accounts: Set<string> = new Set();
  /** In InnoDB's dictionary. */
  readonly tables: string[] = [];
  /** A commit has succeeded that no standby has. */
  hasAcknowledgedAlone = false;
  /** The connections whose sockets have been closed. */
  readonly cut: Set<number> = new Set();
  /** By name, as `SET GLOBAL` has left them. */
  readonly variables: Map<string, string> = new Map();
  /** The first transaction in the file of the relay log. */
  relayStart = 11;
  /** The statements of its own, after those that it has applied. */
  readonly ownStatements: string[] = [];
  /** The value of the monitor's row, and the error code of its next update. */
  checks = 0;
  checkError: string | undefined;
  sqlError = 0;
  filter = '';
  /** The names of its prepared XA transactions. */
  prepared: readonly string[] = [];
  #keepsRelayLog = false;
  #queuedLock: PromiseWithResolvers<readonly Row[]> | undefined;
  #lastId = 100;
  #sessionId = 0;
  readonly #listings = new Map<number, number>();

  get applied(): number {
    return this.log.get(lineage) ?? 0;
  }

  connect(user: string): void {
    this.connections.set((this.#lastId += 1), user);
  }

  get #waiting(): readonly number[] {
    return [...this.connections].flatMap(([id, user]) => (user === 'app' && this.waitsForStandby ? id : []));
  }

  /** The global read lock is granted when no commit waits. */
  lock(): Promise<readonly Row[]> {
    return this.#waiting.length === 0 ? Promise.resolve([]) : (this.#queuedLock = Promise.withResolvers()).promise;
  }

  #kill(id: number): void {
    if (this.#waiting[0] === id && this.#waiting.slice(1).some((one) => !this.cut.has(one)))
      this.hasAcknowledgedAlone = true;
    this.connections.delete(id);
    if (this.#waiting.length > 0) return;
    this.#queuedLock?.resolve([]);
    this.#queuedLock = undefined;
  }

  #relayEvents(): readonly object[] {
    return Array.from({ length: this.received + 1 - this.relayStart }, (_, index) => [
      { Pos: 100 + index, Event_type: 'Gtid', Info: `BEGIN GTID 0-${lineage}-${this.relayStart + index}` },
      { Pos: 100 + index, Event_type: 'Xid', Info: 'COMMIT' },
    ]).flat();
  }

  #set(sql: string, [value]: Values): void {
    for (const [, name = '', text = ''] of sql.matchAll(/GLOBAL (\w+) = (\w+)/gu)) this.variables.set(name, text);
    if (sql.includes('gtid_binlog_state'))
      for (const { serverId, sequence } of parseGtids(String(value))) this.log.set(serverId, sequence);
    if (sql.includes('systole_check') && sql.endsWith('id = 1')) {
      if (this.checkError !== undefined) throw Object.assign(new Error(this.checkError), { code: this.checkError });
      this.checks += 1;
    }
    if (/read_only = (?:ON|OFF)/u.test(sql)) this.isReadOnly = sql.includes('read_only = ON');
    if (sql.includes('master_enabled')) this.waitsForStandby = sql.includes('master_enabled = ON');
    if (sql.includes('GLOBAL server_id')) this.id = Number(value);
    if (sql.includes('SESSION server_id')) this.#sessionId = Number(value);
    if (sql.includes('sql_log_bin = 1')) this.log.set(this.#sessionId, Math.max(0, ...this.log.values()) + 1);
    if (sql.includes('master_enabled = OFF') && [...this.connections.values()].includes('app'))
      this.hasAcknowledgedAlone = true;
  }

  #control(verb: string, thread: string | undefined): void {
    if (verb === 'RESET' || (verb === 'START' && this.threads.size === 0 && !this.#keepsRelayLog))
      this.received = this.applied;
    if (verb === 'RESET') [this.upstream, this.#keepsRelayLog, this.sqlError] = [undefined, false, 0];
    for (const name of thread === undefined ? ['IO', 'SQL'] : [thread])
      if (verb === 'START') this.threads.set(name, (this.#lastId += 1));
      else this.threads.delete(name);
  }

  #list(thread: string, id: number): string {
    const count = this.#listings.get(id) ?? 0;
    this.#listings.set(id, count + 1);
    return count < this.unnamedListings ? 'Connect' : `Slave_${thread}`;
  }

  #value(expression: string): string | number {
    if (expression.startsWith('MASTER_GTID_WAIT')) return this.applied === this.received ? 0 : -1;
    if (expression === '@@global.server_id') return this.id;
    if (expression === 'CONNECTION_ID()') return lockingSession;
    if (expression === '@@slave_parallel_threads') return 4;
    if (expression === '@@read_only') return Number(this.isReadOnly);
    if (expression === '@@rpl_semi_sync_master_enabled') return Number(this.waitsForStandby);
    return /^@@gtid_\w+_pos$/u.test(expression) ? `0-${lineage}-${this.applied}` : expect.unreachable(expression);
  }

  #select(sql: string): readonly object[] {
    const running = (thread: string): string => (this.threads.has(thread) ? 'Yes' : 'No');
    const [, expression] = /^SELECT (.*) AS value$/u.exec(sql) ?? [];
    if (expression !== undefined) return [{ value: this.#value(expression) }];
    if (sql.includes('has_databases')) return [{ has_databases: 1 }];
    if (sql.includes('innodb_sys_tables')) return this.tables.map((name) => ({ name, space: 5 }));
    if (sql.startsWith('XA RECOVER')) return this.prepared.map((data) => ({ data }));
    if (sql.includes('user_privileges')) return [...this.accounts].map((user) => ({ grantee: `'${user}'@'%'` }));
    if (sql.includes('global_priv')) return [...this.accounts].map((user) => ({ user, host: '%' }));
    if (sql === 'SHOW BINARY LOGS') return [{ Log_name: 'bin.000001' }];
    if (sql.includes('Binlog_snapshot')) return [{ Value: 'bin.000001' }, { Value: 4 }];
    if (sql.startsWith('SHOW RELAYLOG')) return this.#relayEvents();
    if (sql.startsWith('SHOW BINLOG'))
      return this.ownStatements.map((Info) => ({ Server_id: this.id, Event_type: 'Query', Info }));
    if (sql.includes('SELECT checks')) return [{ checks: this.checks }];
    if (sql.includes('AS sync_binlog')) return [Object.fromEntries(this.variables)];
    if (sql.includes('AS logged'))
      return [{ logged: `0-${lineage}-${this.applied}`, applied: `0-${lineage}-${this.received}`, engine: 'InnoDB' }];
    if (sql.includes('processlist'))
      return [
        ...(this.#queuedLock ? [{ id: lockingSession, user: 'systole_agent', state: 'Waiting for backup lock' }] : []),
        ...[...this.threads].map(([name, id]) => ({ id, user: 'system user', command: this.#list(name, id) })),
        ...[...this.connections].map(([id, user]) => ({
          id,
          user,
          command: user === 'app' ? 'Execute' : 'Binlog Dump',
          state: this.#waiting[0] === id ? 'Waiting for semi-sync ACK from slave' : '',
        })),
      ];
    if (sql.includes('gtid_binlog_state')) {
      const state = [...this.log].map(([id, sequence]) => `0-${id}-${sequence}`).join();
      return [{ id: this.id, state, waits: Number(this.waitsForStandby), indefinitely: 1 }];
    }
    expect(sql).toBe('SHOW SLAVE STATUS');
    const status = {
      Master_Host: this.upstream,
      Master_Server_Id: this.upstreamId,
      Slave_IO_Running: running('IO'),
      Slave_SQL_Running: running('SQL'),
      Gtid_IO_Pos: `0-${lineage}-${this.received}`,
      Replicate_Wild_Ignore_Table: this.filter,
      Last_IO_Errno: 0,
      Last_SQL_Errno: this.sqlError,
      Last_SQL_Error: `error ${this.sqlError} in shop.visits`,
      Seconds_Behind_Master: 0,
    };
    return this.upstream === undefined ? [] : [status];
  }

  execute(sql: string, values: Values = []): readonly Row[] {
    if (this.threads.has('SQL') && !this.isBlocked) this.log.set(lineage, this.received);
    const [first = ''] = values;
    const [, verb, thread] = /^(START|STOP|RESET) SLAVE(?: (IO|SQL)_THREAD| ALL)?$/u.exec(sql) ?? [];
    if (verb !== undefined) this.#control(verb, thread);
    else if (/^(?:UNLOCK|FLUSH|ALTER USER|CREATE TABLE|INSERT IGNORE)/u.test(sql)) return [];
    else if (sql.startsWith("CREATE OR REPLACE USER 'systole_check'")) this.checkError = undefined;
    else if (sql === 'RESET MASTER') this.log.clear();
    else if (sql.includes('RELAY_LOG_FILE')) this.#keepsRelayLog = true;
    else if (sql.startsWith('SET ') && !sql.includes('FOR SELECT')) this.#set(sql, values);
    else if (sql.startsWith('CHANGE MASTER')) this.upstream = String(first);
    else if (sql.startsWith('KILL CONNECTION')) this.#kill(Number(first));
    else if (sql.startsWith('GRANT')) this.accounts.add(String(first));
    else if (sql.startsWith('DROP USER')) this.accounts.delete(String(first));
    else
      return this.#select(sql).map((row) =>
        Object.fromEntries(Object.entries(row).map(([name, value]) => [name, String(value)])),
      );
    return [];
  }
}

class SimulatedSession extends Session {
  readonly #server: SimulatedMariadb | undefined;

  constructor(server: SimulatedMariadb | undefined) {
    super({ address: { path: '' }, login: {}, prelude: [], timeoutMs: 0 }, AbortSignal.abort());
    this.#server = server;
  }

  override query(sql: string, values?: Values): Promise<readonly Row[]> {
    const server = this.#server;
    if (server === undefined) return Promise.reject(new Error('no route'));
    return sql.endsWith('READ LOCK') ? server.lock() : Promise.try(() => server.execute(sql, values));
  }
}

type Action<Result> = (member: Member, observed: Server, view: View) => Steps<Result>;

/** The nodes `a`, `b` and `c`. */
export class MariadbNodes {
  readonly work: string = mkdtempSync(join(tmpdir(), 'systole-mariadb-'));
  /** Those that respond. */
  readonly servers: Map<string, SimulatedMariadb> = new Map();
  readonly parameters: Record<string, string> = {};
  /** The command lines of the servers that were started. No process runs. */
  readonly launched: string[] = [];
  readonly #sockets = new Map<string, string>();

  constructor() {
    onTestFinished(() => rmSync(this.work, { recursive: true }));
    const nodes = ['a', 'b', 'c'];
    this.parameters['credentials'] = this.work;
    this.set('certificate.pem', rootCertificates[0] ?? '');
    for (const node of nodes) {
      this.servers.set(node, new SimulatedMariadb());
      this.#sockets.set(node, fakeDaemon(this.work, node, nodes));
      const layout = layoutOf(new Map([['datadir', join(this.work, node)]]));
      for (const directory of [layout.work, join(this.work, `run-${node}/mariadb-db`)])
        mkdirSync(directory, { recursive: true });
      writeFileSync(join(this.work, `run-${node}/mariadb-db/layout`), JSON.stringify(layout));
      this.set(`${node}/${relayLog}.000001`, '');
    }
  }

  server(node: string): SimulatedMariadb {
    return this.servers.get(node) ?? expect.unreachable(`${node} does not respond`);
  }

  set(name: string, value: string): void {
    writeFileSync(join(this.work, name), value);
  }

  get(name: string): string | undefined {
    return readIfPresent(join(this.work, name));
  }

  get record(): string {
    return readFileSync(join(this.work, 'record'), 'utf8');
  }

  async use<Result>(node: string, work: (server: MariadbServer) => Promise<Result>): Promise<Result> {
    const { servers } = this;
    class Connected extends MariadbServer {
      override cutClients = () => {
        for (const id of servers.get(node)?.connections.keys() ?? []) servers.get(node)?.cut.add(id);
        return Promise.resolve();
      };
      override openOrdinary = () => new SimulatedSession(servers.get(node));
      override openLocal = () => new SimulatedSession(servers.get(node));
      override openPeer = (host: string) => Promise.resolve(new SimulatedSession(servers.get(host)));
    }
    const environment = {
      PATH: '/usr/bin:/bin',
      HA_RSCTMP: join(this.work, `run-${node}`),
      SYSTOLE_STATE: join(this.work, `state-${node}`),
      SYSTOLE_SOCKET: this.#sockets.get(node) ?? '',
      OCF_RESOURCE_INSTANCE: 'db',
      OCF_RESKEY_CRM_meta_on_node: node,
    };
    const outcome = Promise.withResolvers<Result>();
    const calling = callAgent(
      async (call) => {
        const { run } = call;
        const simulated: typeof run = (argv, options) => {
          if (argv[0] === 'my_print_defaults')
            return run(['printf', '--', `--datadir=%s\n--socket=none`, join(this.work, node)]);
          if (argv.includes('mariadbd')) this.launched.push(argv.join(' '));
          return argv.join().includes('setsid') ? run(['true']) : run(argv, options);
        };
        const instance = await Instance.of(Object.assign(call, { run: simulated }), 'mariadb', userInfo().username);
        await work(new Connected(instance, readSettings(this.parameters))).then(outcome.resolve, outcome.reject);
        return { code: 0 };
      },
      { environment },
    );
    return (await Promise.all([outcome.promise, calling]))[0];
  }

  /** Performs one of the core's actions with the production driver. */
  act<Result>(node: string, action: Action<Result>): Promise<Result> {
    return this.use(node, async (server) =>
      server.instance.perform(action(memberOf(server), await observe(server), await server.instance.cluster.view())),
    );
  }
}
