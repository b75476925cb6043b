/** Two real Redis servers under `ocf:systole:redis`, each on its own loopback address. The cluster is a stand-in. */
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type Finished, run, tryRun, until } from '../../../test/lab/command.ts';
import { needs } from '../../../test/support/needs.ts';
import { installFor } from '../../../test/support/shells.ts';
import { agent } from '../agents/redis/agent.ts';
import { connect } from '../agents/redis/connection.ts';
import { RedisServer } from '../agents/redis/server.ts';
import { readSettings } from '../agents/redis/settings.ts';
import { Instance } from '../drivers/replication/instance.ts';
import { type AgentCall, reasonLine } from '../src/resident.ts';
import { callAgent } from '../test/call-agent.ts';
import { fakeDaemon } from './fake-daemon.ts';

export const hasRedis = needs('redis-server', 'redis-cli', 'openssl');

/** `REDIS_PROGRAMS` selects another release, or Valkey: it names a directory with `redis-server` and `redis-cli`. */
const searchPath = [process.env['REDIS_PROGRAMS'] ?? [], '/usr/bin', '/bin'].flat().join(':');

export const [a, b] = ['127.0.0.2', '127.0.0.3'] as const;
export const password = 'se "cret';

interface Options {
  readonly login?: readonly string[];
  readonly shell?: string;
}

export class Pair {
  readonly work = mkdtempSync(join(tmpdir(), 'systole-redis-'));
  /** Additional parameters of the resource. */
  readonly parameters: Record<string, string> = {};
  /** That of the test's client. */
  password: string = password;
  #port = 0;
  #hasShell = false;
  #login: readonly string[] = [];

  /** With a `shell`, the agent runs as a program. Otherwise it is a function call, as in the daemon. */
  static async open(settings: string, { login = [], shell }: Options = {}): Promise<Pair> {
    const pair = new Pair();
    pair.#login = login;
    const { work } = pair;
    for (const node of [a, b]) fakeDaemon(work, node, [a, b]);
    const spare = createServer().listen(0, a);
    await once(spare, 'listening');
    pair.#port = (spare.address() as AddressInfo).port;
    await once(spare.close(), 'close');
    pair.#hasShell = shell !== undefined;
    if (shell !== undefined) installFor(shell, join(work, 'packages'));
    const quoted = JSON.stringify(password);
    writeFileSync(join(work, 'secret.conf'), `requirepass ${quoted}\nmasterauth ${quoted}\n`);
    for (const node of [a, b]) {
      mkdirSync(join(work, node));
      const own = `bind ${node}\nport ${pair.#port}\ndir ${work}/${node}\ninclude ${work}/secret.conf`;
      writeFileSync(join(work, `${node}.conf`), `${own}\nrepl-diskless-sync-delay 0\n${settings}\n`);
    }
    onTestFinished(async () => {
      for (const node of [a, b]) await pair.act(node, 'stop');
      rmSync(work, { recursive: true, force: true });
    });
    return pair;
  }

  /** Adds what the setup would. */
  async addCredentials(): Promise<void> {
    const credentials = join(this.work, 'credentials');
    mkdirSync(credentials);
    writeFileSync(join(credentials, 'password'), 'replication\n');
    const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test';
    await run([...request.split(' '), '-keyout', `${credentials}/key.pem`, '-out', `${credentials}/certificate.pem`]);
    Object.assign(this.parameters, { credentials, tls: 'true' });
  }

  #environment(node: string): Readonly<Record<string, string>> {
    const parameters = {
      config: join(this.work, `${node}.conf`),
      user: userInfo().username,
      max_lag: '2',
      ...this.parameters,
    };
    const meta = { CRM_meta_on_node: node, CRM_meta_clone_max: '2', CRM_meta_notify: 'true' };
    return {
      PATH: searchPath,
      SYSTOLE_NODE: process.execPath,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '',
      HA_RSCTMP: join(this.work, `run-${node}`),
      SYSTOLE_STATE: join(this.work, `state-${node}`),
      SYSTOLE_SOCKET: join(this.work, `socket-${node}`),
      OCF_RESOURCE_INSTANCE: 'db',
      ...Object.fromEntries(
        Object.entries({ ...parameters, ...meta }).map(([key, value]) => [`OCF_RESKEY_${key}`, value]),
      ),
    };
  }

  /** Gives access to the node's server, as within an action. */
  async withServer<Result>(node: string, use: (server: RedisServer) => Promise<Result>): Promise<Result> {
    const { promise, resolve } = Promise.withResolvers<AgentCall>();
    await callAgent((call) => Promise.resolve((resolve(call), { code: 0 })), { environment: this.#environment(node) });
    const call = await promise;
    using server = new RedisServer(
      await Instance.of(call, 'redis', userInfo().username),
      await readSettings(call.parameters),
      connect,
    );
    return await use(server);
  }

  async act(node: string, action: string): Promise<Pick<Finished, 'code' | 'stderr'>> {
    const environment = this.#environment(node);
    if (this.#hasShell)
      return await tryRun([join(this.work, 'packages/ra/agents/redis/redis'), action], { environment });
    const answer = await callAgent(agent, { args: [action], environment, timeoutMs: 60_000 });
    return { code: answer.code, stderr: [...answer.log, reasonLine(answer)].join('\n') };
  }

  async must(node: string, ...actions: readonly string[]): Promise<void> {
    for (const action of actions) {
      const { code, stderr } = await this.act(node, action);
      expect(code, `${action} on ${node}: ${stderr}`).toBe(0);
    }
  }

  async redis(node: string, ...words: readonly string[]): Promise<string> {
    const environment = { PATH: searchPath, REDISCLI_AUTH: this.password };
    return (
      await tryRun(['redis-cli', '-h', node, '-p', String(this.#port), ...this.#login, ...words], { environment })
    ).stdout.trim();
  }

  async crash(node: string): Promise<void> {
    process.kill(Number(/process_id:(\d+)/u.exec(await this.redis(node, 'INFO', 'server'))?.[1]), 'SIGKILL');
    await until('it has exited', async () => (await this.redis(node, 'PING')) === '', 30_000);
  }

  attribute(name: string, node: string): string {
    const path = join(this.work, `${name}@${node}`);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  }

  /** Runs the monitors until the condition holds. */
  async monitorUntil(holds: () => boolean): Promise<void> {
    const step = async (): Promise<boolean> => {
      for (const node of [a, b]) await this.act(node, 'monitor');
      return holds();
    };
    await until(String(holds), step, 60_000, 100);
  }

  /** Leaves a snapshot with these keys, as a server from before the cluster would. */
  async seed(node: string, ...keys: readonly string[]): Promise<void> {
    const server = tryRun(['redis-server', join(this.work, `${node}.conf`), '--appendonly', 'no'], {
      environment: { PATH: searchPath },
    });
    await until('it responds', async () => (await this.redis(node, 'PING')) === 'PONG', 30_000);
    for (const key of keys) await this.redis(node, 'SET', key, '1');
    await this.redis(node, 'SHUTDOWN', 'SAVE');
    await server;
  }

  async replicate(): Promise<void> {
    await this.must(a, 'start');
    await this.must(b, 'start');
    expect(await this.redis(b, 'SET', 'early', '1')).toContain('READONLY');
    await this.must(a, 'promote');
    await this.monitorUntil(
      () => this.attribute('replication-db', b) === 'in-sync' && this.attribute('db-position', b) === '',
    );
  }

  async breakReplication(): Promise<void> {
    await this.redis(a, 'SET', 'old', '1');
    await this.monitorUntil(() => true);
    await until('the key is replicated', async () => (await this.redis(b, 'GET', 'old')) === '1', 30_000);
    await this.redis(b, 'CONFIG', 'SET', 'masterauth', 'wrong');
    await this.redis(b, 'CLIENT', 'KILL', 'TYPE', 'master');
    await this.monitorUntil(
      () => this.attribute('replication-db', b).startsWith('broken') && this.attribute('score', b) === '-INFINITY',
    );
    expect(await this.redis(a, 'SET', 'new', '1')).toBe('OK');
    expect(this.attribute('replication-db', b)).toContain('authentication failed');
    await this.redis(a, 'SHUTDOWN', 'NOSAVE');
    await this.must(a, 'stop');
    await this.must(b, 'monitor');
  }
}
