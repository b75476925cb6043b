/** Which server `ocf:systole:redis` promotes. The servers are real, each on its own loopback address; the cluster is scripts. */
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Finished, run, tryRun, until } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { installFor, shells } from '../../../test/support/shells.ts';

const agents = join(import.meta.dirname, '../agents');

/** `servers` are separated by commas. The record has term 5 and offset 100, and there are three instances. */
test.each([
  ['the highest offset', 'a b c', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['any of equal replicas', 'a b c', 'b 5 200 memory, c 5 200 memory', 'b c'],
  ['the later term, whatever its offset', 'a b c', 'b 4 900 memory, c 5 200 memory', 'c'],
  ['no stale replica', 'a', 'b 5 50 memory, c 0 0 snapshot', ''],
  ['a replica that has only just caught up', 'a b', 'b 5 200 memory, c 5 201 memory', 'c'],
  ['no replica that has restarted, while the primary is missing', 'a b', 'b 5 200 snapshot', ''],
  ['a replica, not a primary that has restarted empty', 'a b', 'a 0 0 snapshot, b 5 200 memory', 'b'],
  ['a replica, not a primary whose log may lack its end', 'a b', 'a 5 200 aof, b 5 200 memory', 'b'],
  ['neither an empty primary nor a stale replica', 'a', 'a 0 0 snapshot, b 5 50 memory, c 0 0 snapshot', ''],
  ['no primary with old data, while a replica is missing', 'a', 'a 5 20 snapshot, b 0 0 snapshot', ''],
  ['a primary with old data, if there is none newer', 'a', 'a 5 20 snapshot, b 0 0 snapshot, c 4 9 snapshot', 'a'],
  ['a lone primary that has kept its data', 'a', 'a 5 100 aof', 'a'],
  ['no restarted server, while another is loading', 'a', 'a 5 100 aof, b loading', ''],
  ['the newest snapshot after a cold start', 'a b c', 'a 5 110 snapshot, b 5 130 snapshot, c 0 0 snapshot', 'b'],
  ["the primary's log after a cold start", 'a b c', 'a 5 110 aof, b 5 130 aof, c 5 120 aof', 'a'],
  ['the server that has data at the first start', '', 'a 0 0 snapshot, b 0 7 snapshot, c 0 0 snapshot', 'b'],
  ['no empty server at the first start, while another is missing', '', 'b 0 0 snapshot, c 0 0 snapshot', ''],
  ['no server with data at the first start, while another is missing', '', 'a 0 7 snapshot, b 0 0 snapshot', ''],
])('the election chooses %s', async (_name, members, servers, expected) => {
  const lines = servers.split(', ');
  const record = members === '' ? '-v term=0 -v floor=0' : '-v term=5 -v floor=100';
  const script = `echo "$1" | awk -f ${agents}/redis/election.awk ${record} -v expected=3 -v members="$2" -v self="$3"`;
  const chosen: string[] = [];
  for (const [node = '', term] of lines.map((line) => line.split(' ')))
    if (term !== 'loading' && (await run(['sh', '-c', script, 'sh', lines.join('\n'), members, node])) === '')
      chosen.push(node);
  expect(chosen.join(' ')).toBe(expected);
});

/** The primary's ID is `new`. It took over from `old` after offset 200. */
test.each([
  ['no data', 'other 0 0 snapshot', 0, 'replace'],
  ['data that this primary wrote', 'new 5 900 aof', 1, 'replace'],
  ['data from before the failover', 'old 4 200 memory', 1, 'replace'],
  ['writes that the primary never received', 'old 4 201 memory', 1, 'writes'],
  ['an append-only file that may be ahead of its recorded offset', 'old 4 100 aof', 1, 'writes'],
  ['data of an earlier primary', 'older 3 100 snapshot', 1, 'writes'],
  ['data from before the cluster', 'other 0 7 snapshot', 1, 'dataset'],
])('before it follows a primary, a server judges %s', async (_name, position, keys, verdict) => {
  const values = ['id', 'term', 'offset', 'source'].map((name, index) => `-v ${name}=${position.split(' ')[index]}`);
  const judge = (info: string): Promise<string> =>
    run(['sh', '-c', `printf '${info}' | awk -f ${agents}/redis/keep.awk -v keys=${keys} ${values.join(' ')}`]);
  const info = 'master_replid:new123\r\nmaster_replid2:old123\r\nsecond_repl_offset:201\r\n';
  expect((await judge(info)).trim()).toBe(verdict);
  // Nothing is proven to be on a primary that does not respond.
  expect((await judge('')).trim() === 'replace').toBe(keys === 0);
});

/** Keeps each attribute in the file NAME@NODE. */
const attributeTool = `#!/bin/sh
cd "\${0%/*}"; node=$OCF_RESKEY_CRM_meta_on_node
while [ $# != 0 ]; do
  case $1 in -n) name=$2;; -t) node=cluster;; --promotion=*) name=score;; -U | -v) value=$2;; -A | -G | -D) mode=$1;; esac; shift
done
case $mode in
-A) for file in "$name"@*; do [ ! -e "$file" ] || echo "name=\\"$name\\" host=\\"\${file#*@}\\" value=\\"$(cat "$file")\\""; done;;
-G) cat "$name@$node" 2>/dev/null || echo none;;
-D) rm -f "$name@$node";;
*) printf %s "$value" >"$name@$node";;
esac`;

const [a, b] = ['127.0.0.2', '127.0.0.3'] as const;
const password = 'se "cret';

class Pair {
  readonly work = mkdtempSync(join(tmpdir(), 'systole-redis-'));
  #port = 0;
  #login: readonly string[] = [];

  static async open(shell: string, settings: string, login: readonly string[] = []): Promise<Pair> {
    const pair = new Pair();
    pair.#login = login;
    const { work } = pair;
    const daemon = createServer().listen(join(work, 'socket'));
    const spare = createServer().listen(0, a);
    await once(spare, 'listening');
    pair.#port = (spare.address() as AddressInfo).port;
    await once(spare.close(), 'close');
    installFor(shell, join(work, 'packages'));
    for (const tool of ['attrd_updater', 'crm_attribute'])
      writeFileSync(join(work, tool), attributeTool, { mode: 0o755 });
    const quoted = JSON.stringify(password);
    writeFileSync(join(work, 'secret.conf'), `requirepass ${quoted}\nmasterauth ${quoted}\n`);
    for (const node of [a, b]) {
      mkdirSync(join(work, node));
      const own = `bind ${node}\nport ${pair.#port}\ndir ${work}/${node}\ninclude ${work}/secret.conf`;
      writeFileSync(join(work, `${node}.conf`), `${own}\nrepl-diskless-sync-delay 0\n${settings}\n`);
    }
    onTestFinished(async () => {
      for (const node of [a, b]) await pair.act(node, 'stop');
      daemon.close();
      rmSync(work, { recursive: true, force: true });
    });
    return pair;
  }

  act(node: string, action: string): Promise<Finished> {
    const parameters = { config: join(this.work, `${node}.conf`), user: userInfo().username, max_lag: '2' };
    const meta = { CRM_meta_on_node: node, CRM_meta_clone_max: '2', CRM_meta_notify: 'true' };
    return tryRun([join(this.work, 'packages/ra/agents/redis/redis'), action], {
      environment: {
        PATH: `${this.work}:/usr/bin:/bin`,
        HA_RSCTMP: join(this.work, `run-${node}`),
        SYSTOLE_SOCKET: join(this.work, 'socket'),
        OCF_RESOURCE_INSTANCE: 'db',
        ...Object.fromEntries(
          Object.entries({ ...parameters, ...meta }).map(([key, value]) => [`OCF_RESKEY_${key}`, value]),
        ),
      },
    });
  }

  async must(node: string, ...actions: readonly string[]): Promise<void> {
    for (const action of actions) expect({ action, ...(await this.act(node, action)) }).toMatchObject({ code: 0 });
  }

  async redis(node: string, ...words: readonly string[]): Promise<string> {
    const environment = { PATH: '/usr/bin:/bin', REDISCLI_AUTH: password };
    return (
      await tryRun(['redis-cli', '-h', node, '-p', String(this.#port), ...this.#login, ...words], { environment })
    ).stdout.trim();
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
    const server = tryRun(['redis-server', join(this.work, `${node}.conf`), '--appendonly', 'no']);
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
    await this.redis(a, 'SET', 'new', '1');
    await this.monitorUntil(
      () => this.attribute('replication-db', b).startsWith('broken') && this.attribute('score', b) === '-INFINITY',
    );
    expect(this.attribute('replication-db', b)).toContain('authentication failed');
    await this.redis(a, 'SHUTDOWN', 'NOSAVE');
    await this.must(a, 'stop');
    await this.must(b, 'monitor');
  }
}

const hasRedis = needs('redis-server', 'redis-cli');

for (const shell of shells)
  test(
    `a planned move loses nothing under ${shell.name}`,
    { ...skipIf(hasRedis.unmet, shell.unmet), timeout: 120_000 },
    async () => {
      const pair = await Pair.open(shell.name, '');
      await pair.replicate();
      await pair.redis(a, 'SET', 'last', '1');
      await pair.must(a, 'demote');
      expect(await pair.redis(a, 'SET', 'late', '1')).toContain('READONLY');
      await pair.must(b, 'promote');
      expect(await pair.redis(b, 'GET', 'last')).toBe('1');
      await pair.monitorUntil(
        () => pair.attribute('replication-db', a) === 'in-sync' && pair.attribute('db-position', a) === '',
      );
    },
  );

describe('a pair of servers', { ...skipIf(hasRedis.unmet, needs('dash').unmet), timeout: 120_000 }, () => {
  test('waits for the primary and its append-only file if the replica is stale', async () => {
    const pair = await Pair.open('dash', 'appendonly yes');
    await pair.replicate();
    await pair.breakReplication();
    expect((await pair.act(b, 'promote')).stderr).toContain('it was not in sync');
    await pair.must(a, 'start', 'promote');
    expect(await pair.redis(a, 'GET', 'new')).toBe('1');
  });

  test('waits for an operator if the primary is empty and the replica is stale', async () => {
    const pair = await Pair.open('dash', '');
    await pair.replicate();
    await pair.breakReplication();
    await pair.must(a, 'start');
    expect((await pair.act(a, 'promote')).stderr).toContain(`${b} has newer data`);
    expect([a, b].map((node) => pair.attribute('score', node))).toEqual(['-INFINITY', '-INFINITY']);
    writeFileSync(join(pair.work, `db-data-status@${b}`), 'FORCED');
    await pair.must(b, 'promote');
    expect([await pair.redis(b, 'GET', 'old'), pair.attribute('db-data-status', b)]).toEqual(['1', '']);
  });

  test('holds back writes while it waits for the replica in a planned move', async () => {
    const pair = await Pair.open('dash', '');
    await pair.replicate();
    const replica = Number(/process_id:(\d+)/.exec(await pair.redis(b, 'INFO', 'server'))?.[1]);
    process.kill(replica, 'SIGSTOP');
    await pair.redis(a, 'SET', 'unconfirmed', '1');
    await pair.redis(a, 'CONFIG', 'RESETSTAT');
    const demotion = pair.must(a, 'demote');
    const infoCalls = async () =>
      Number(/cmdstat_info:calls=(\d+)/.exec(await pair.redis(a, 'INFO', 'commandstats'))?.[1]);
    let own = 0;
    await until('the agent waits', async () => (await infoCalls()) - own++ >= 3, 30_000);
    const reply = await pair.redis(a, 'SET', 'late', '1');
    process.kill(replica, 'SIGCONT');
    await demotion;
    expect(reply).toContain('READONLY');
  });

  test('waits for all servers at first, loads their snapshots despite appendonly, and keeps the data that loses', async () => {
    const pair = await Pair.open('dash', 'appendonly yes');
    await pair.seed(a, 'one', 'two');
    await pair.seed(b, 'other');
    const snapshot = readFileSync(join(pair.work, b, 'dump.rdb'));
    await pair.must(b, 'start');
    expect((await pair.act(b, 'promote')).stderr).toContain('waiting for all 2 servers');
    await pair.replicate();
    expect([await pair.redis(b, 'GET', 'two'), await pair.redis(b, 'GET', 'other')]).toEqual(['1', '']);
    expect(await pair.redis(a, 'INFO', 'persistence')).toContain('aof_enabled:1');
    expect(globSync(`${pair.work}/*/systole-kept-*/dump.rdb`).map((file) => readFileSync(file))).toEqual([snapshot]);
  });

  test('works without the default user, and saves its data although SHUTDOWN is disabled', async () => {
    const user = `masteruser admin\nuser admin on ${JSON.stringify(`>${password}`)} ~* &* +@all\nuser default off`;
    const pair = await Pair.open('dash', `rename-command SHUTDOWN ""\n${user}`, ['--user', 'admin']);
    await pair.replicate();
    await pair.redis(a, 'SET', 'last', '1');
    await pair.must(a, 'stop', 'start');
    expect(await pair.redis(a, 'GET', 'last')).toBe('1');
  });

  test('reports refused writes and a rejected password without a restart, and reveals no password', async () => {
    const pair = await Pair.open('dash', '');
    await pair.must(b, 'start');
    await pair.must(a, 'start', 'promote');
    await pair.must(b, 'stop');
    await pair.redis(a, 'CONFIG', 'SET', 'maxmemory', '1');
    expect(await pair.act(a, 'monitor')).toMatchObject({
      code: 191,
      stderr: expect.stringContaining('unavailable: ') as string,
    });
    appendFileSync(join(pair.work, 'secret.conf'), 'requirepass hunter2\n');
    const rejected = await pair.act(a, 'monitor');
    appendFileSync(join(pair.work, `${b}.conf`), 'requirepass hunter2 typo\n');
    const invalid = await pair.act(b, 'start');
    expect([rejected.code, invalid.code]).toEqual([191, 1]);
    expect(invalid.stderr).toContain('invalid configuration');
    expect(rejected.stderr + invalid.stderr).not.toContain('hunter2');
  });
});
