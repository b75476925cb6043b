/** Real MariaDB servers on loopback addresses, each with the production agent. The test takes the place of the cluster manager. */
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { expect, onTestFinished } from 'vitest';
import { run, until } from '../../../test/lab/command.ts';
import { type Needs, needs } from '../../../test/support/needs.ts';
import { agent } from '../agents/mariadb/agent.ts';
import { MariadbServer } from '../agents/mariadb/server.ts';
import { type Row, Session } from '../agents/mariadb/session.ts';
import { readSettings } from '../agents/mariadb/settings.ts';
import { terminate } from '../agents/mariadb/stop.ts';
import { Instance } from '../drivers/replication/instance.ts';
import type { ReplicationRecord } from '../src/replication/record.ts';
import { parseRecord } from './record-text.ts';
import { callAgent } from '../test/call-agent.ts';
import { fakeDaemon } from './fake-daemon.ts';

export const [a, b, c] = ['127.0.0.2', '127.0.0.3', '127.0.0.4'] as const;
export const hasMariadb: Needs = needs('root', 'mariadbd', 'mariadb-backup', 'socat', 'openssl');
export const timeoutMs = 90_000;

const { signal } = new AbortController();

async function freePort(): Promise<number> {
  const spare = createServer().listen(0, a);
  await once(spare, 'listening');
  const { port } = spare.address() as AddressInfo;
  await once(spare.close(), 'close');
  return port;
}

export class Servers {
  readonly work: string = mkdtempSync(join(tmpdir(), 'systole-mariadb-'));
  readonly nodes: readonly string[];
  readonly parameters: Record<string, string>;
  /** What the agents have logged. */
  readonly log: string[] = [];
  readonly #port: number;
  readonly #sockets: ReadonlyMap<string, string>;

  private constructor(nodes: readonly string[], port: number, copyPort: number) {
    this.nodes = nodes;
    this.#port = port;
    this.#sockets = new Map(nodes.map((node) => [node, fakeDaemon(this.work, node, nodes)]));
    this.parameters = {
      credentials: join(this.work, 'credentials'),
      copy_port: String(copyPort),
      response_timeout: '20',
    };
  }

  /** No server runs yet, and the data directories do not exist. */
  static async open(nodes: readonly string[], options = ''): Promise<Servers> {
    const servers = new Servers(nodes, await freePort(), await freePort());
    const { work } = servers;
    onTestFinished(async ({ task }) => {
      const errorLogs = nodes.flatMap((node) =>
        ['mariadb.log', '.systole/backup.log', '.systole/prepare.log'].flatMap(
          (log) => readIfPresent(join(work, node, log))?.slice(-2000) ?? [],
        ),
      );
      if (task.result?.state === 'fail')
        console.log(readIfPresent(join(work, 'changes')), ...errorLogs, [...new Set(servers.log)].join('\n'));
      for (const node of nodes) await servers.withServer(node, (server) => terminate(server, 0));
      rmSync(work, { recursive: true });
    });
    chmodSync(work, 0o755);
    const credentials = join(work, 'credentials');
    mkdirSync(credentials);
    writeFileSync(join(credentials, 'password'), 'secret\n');
    const request = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=db'.split(' ');
    await run(['openssl', ...request, '-keyout', `${credentials}/key.pem`, '-out', `${credentials}/certificate.pem`]);
    chmodSync(`${credentials}/key.pem`, 0o644);
    const small =
      'innodb-buffer-pool-size=8M\ninnodb-log-file-size=4M\nkey-buffer-size=64K\naria-pagecache-buffer-size=1M';
    for (const node of nodes) {
      const own = `datadir=${work}/${node}\nsocket=${work}/${node}/socket\nbind-address=${node}\nport=${servers.#port}`;
      // A server that starts deletes the temporary tables of all others in the same directory.
      const temporary = join(work, `tmp-${node}`);
      await run(['install', '-d', '-o', 'mysql', temporary]);
      writeFileSync(
        join(work, `${node}.cnf`),
        `[mysqld]\n${own}\ntmpdir=${temporary}\n${small}\nskip-name-resolve\n${options}\n`,
      );
    }
    return servers;
  }

  /** `a` is the primary, with the table `shop.orders`, and the others are in sync. */
  static async replicating(nodes: readonly string[], options = ''): Promise<Servers> {
    const servers = await Servers.open(nodes, options);
    await Promise.all(nodes.map((node) => servers.must(node, 'start')));
    await servers.createShop(a);
    await servers.must(a, 'promote');
    await servers.untilInSync(...nodes);
    return servers;
  }

  /** Outside the binary log, like data from before the cluster. `admin` can write despite `read_only`, and `insistent` also after a demotion. */
  async createShop(node: string): Promise<void> {
    await this.sql(node, 'CREATE DATABASE shop');
    await this.sql(node, 'CREATE TABLE shop.orders (id SERIAL)');
    await this.sql(node, `GRANT ALL ON shop.* TO app IDENTIFIED BY 'secret'`);
    await this.sql(node, `GRANT ALL ON *.* TO admin IDENTIFIED BY 'secret', insistent IDENTIFIED BY 'secret'`);
  }

  #environment(node: string, meta: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
    const prefixed = (prefix: string, values: Readonly<Record<string, string>>) =>
      Object.fromEntries(Object.entries(values).map(([name, value]) => [prefix + name, value]));
    return {
      PATH: '/usr/sbin:/usr/bin:/bin',
      HA_RSCTMP: join(this.work, `run-${node}`),
      SYSTOLE_STATE: join(this.work, `state-${node}`),
      SYSTOLE_SOCKET: this.#sockets.get(node) ?? '',
      OCF_RESOURCE_INSTANCE: 'db',
      ...prefixed('OCF_RESKEY_', { ...this.parameters, config: join(this.work, `${node}.cnf`) }),
      ...prefixed('OCF_RESKEY_CRM_meta_', {
        on_node: node,
        clone_max: String(this.nodes.length),
        notify: 'true',
        ...meta,
      }),
    };
  }

  async act(
    node: string,
    action: string,
    meta?: Readonly<Record<string, string>>,
  ): Promise<{ code: number; reason?: string }> {
    const { log, ...answer } = await callAgent(agent, {
      args: [action],
      environment: this.#environment(node, meta),
      timeoutMs,
    });
    this.log.push(
      ...[...log, ...(answer.reason === undefined ? [] : [answer.reason])].map((line) => `${node} ${action}: ${line}`),
    );
    return answer;
  }

  async must(node: string, action: string, meta?: Readonly<Record<string, string>>): Promise<void> {
    expect(await this.act(node, action, meta)).toEqual({ code: 0 });
  }

  async withServer<Result>(node: string, use: (server: MariadbServer) => Promise<Result>): Promise<Result> {
    const results: Promise<Result>[] = [];
    await callAgent(
      async (call) => {
        using server = new MariadbServer(await Instance.of(call, 'mariadb', 'mysql'), readSettings(call.parameters));
        results.push(use(server));
        await Promise.allSettled(results);
        return { code: 0 };
      },
      { environment: this.#environment(node), timeoutMs },
    );
    return await (results[0] ?? expect.unreachable('no call'));
  }

  /** The statement is not replicated. */
  sql(node: string, statement: string): Promise<readonly Row[]> {
    return this.withServer(node, ({ local }) => local.query(statement));
  }

  client(host: string, user = 'app'): Session {
    const login = { user, password: 'secret' };
    const prelude = ['USE shop', ...(user === 'insistent' ? ['SET SESSION TRANSACTION READ WRITE'] : [])];
    return new Session({ address: { host, port: this.#port }, login, prelude, timeoutMs }, signal);
  }

  async insert(node: string, count = 1, user = 'app'): Promise<void> {
    using session = this.client(node, user);
    for (let done = 0; done < count; done += 1) await session.query('INSERT INTO orders VALUES ()');
  }

  /** Resolves once an insert waits for a standby. */
  async waitingInsert(node: string, user = 'app'): Promise<{ readonly outcome: Promise<string> }> {
    const outcome = this.insert(node, 1, user).then(
      () => 'acknowledged',
      () => 'failed',
    );
    const isWaiting = async () =>
      (await this.sql(node, 'SHOW PROCESSLIST')).some((row) => /semi-sync ACK/u.test(row['State'] ?? ''));
    await until('a commit waits', isWaiting, timeoutMs);
    return { outcome };
  }

  /** Starts clients that each insert one row. Resolves once they all wait. The result is the number of successes. */
  async waitingGroup(node: string, count: number, user = 'app'): Promise<{ readonly successes: Promise<number> }> {
    const results = Promise.allSettled(Array.from({ length: count }, () => this.insert(node, 1, user)));
    const areWaiting = async () =>
      (await this.sql(node, 'SHOW PROCESSLIST')).filter((row) => row['Info']?.startsWith('INSERT')).length === count;
    await until('the commits wait', areWaiting, timeoutMs);
    return { successes: results.then((all) => all.filter(({ status }) => status === 'fulfilled').length) };
  }

  async rows(node: string): Promise<number> {
    return Number((await this.sql(node, 'SELECT COUNT(*) AS n FROM shop.orders'))[0]?.['n']);
  }

  /** Kills the server, and stops its resource. */
  async crash(node: string): Promise<void> {
    await this.withServer(node, ({ instance }) => instance.kill());
    await this.must(node, 'stop');
  }

  attribute(name: string, node: string): string | undefined {
    return readIfPresent(join(this.work, `${name}@${node}`));
  }

  force(node: string): void {
    writeFileSync(join(this.work, `request@${node}`), 'promote');
  }

  get record(): ReplicationRecord {
    return parseRecord(readIfPresent(join(this.work, 'record')) ?? '');
  }

  /** The directories of the data that a node has kept. */
  kept(node: string): readonly string[] {
    return this.attribute('db-kept', node)?.split(':').slice(1) ?? [];
  }

  /** Changes when the server's data is replaced or it restarts. */
  processOf(node: string): string {
    return readFileSync(join(this.work, `run-${node}/mariadb-db/pid`), 'utf8');
  }

  async monitorUntil(
    running: readonly string[],
    what: string,
    isDone: () => boolean | Promise<boolean>,
  ): Promise<void> {
    const step = async (): Promise<boolean> => {
      for (const node of running) expect([0, 8, 191]).toContain((await this.act(node, 'monitor')).code);
      return await isDone();
    };
    await until(what, step, timeoutMs, 300);
  }

  /** The primary comes first. */
  untilInSync(...members: readonly string[]): Promise<void> {
    const isInSync = (node: string) => this.attribute('replication-db', node) === 'in-sync';
    const isDone = () => this.record.members.join() === members.join() && members.slice(1).every(isInSync);
    return this.monitorUntil(members, `${members.join()} are in sync`, isDone);
  }
}
