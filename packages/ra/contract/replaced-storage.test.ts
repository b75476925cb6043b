/** Real MariaDB and Redis servers after a disk, or the cluster's record, has been replaced with an older one or is missing. */
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { run, tryRun, until } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { a, b, hasMariadb, Servers, timeoutMs } from './mariadb-servers.ts';
import { parseRecord } from './record-text.ts';
import { hasRedis, Pair } from './redis-pair.ts';

interface Database {
  readonly work: string;
  act(node: string, action: string): Promise<{ readonly code: number | null | undefined }>;
  must(node: string, action: string): Promise<void>;
  attribute(name: string, node: string): string | undefined;
  /** Starts both servers, and makes `a` the primary. */
  form(): Promise<void>;
  /** Kills the server, and stops its resource. */
  crash(node: string): Promise<void>;
  write(node: string): Promise<void>;
  count(node: string): Promise<number>;
  isEmpty(node: string): Promise<boolean>;
}

const harnessOf = (one: Servers | Pair) => ({
  work: one.work,
  act: (node: string, action: string) => one.act(node, action),
  must: (node: string, action: string) => one.must(node, action),
  attribute: (name: string, node: string) => one.attribute(name, node) || undefined,
});

async function mariadb(): Promise<Database & { readonly servers: Servers }> {
  const servers = await Servers.open([a, b]);
  return {
    ...harnessOf(servers),
    servers,
    async form() {
      await Promise.all([a, b].map((node) => servers.must(node, 'start')));
      await servers.createShop(a);
      await servers.must(a, 'promote');
      await servers.untilInSync(a, b);
    },
    crash: (node) => servers.crash(node),
    write: (node) => servers.insert(node),
    count: (node) => servers.rows(node),
    isEmpty: async (node) => (await servers.sql(node, "SHOW DATABASES LIKE 'shop'")).length === 0,
  };
}

async function redis(): Promise<Database & { readonly pair: Pair }> {
  const pair = await Pair.open('appendonly yes\nappendfsync always');
  return {
    ...harnessOf(pair),
    pair,
    form: () => pair.replicate(),
    async crash(node) {
      await pair.crash(node);
      await pair.must(node, 'stop');
    },
    write: async (node) => expect(await pair.redis(node, 'INCR', 'orders')).toMatch(/^\d+$/u),
    count: async (node) => Number(await pair.redis(node, 'GET', 'orders')),
    isEmpty: async (node) => (await pair.redis(node, 'DBSIZE')) === '0',
  };
}

async function monitorUntil(database: Database, nodes: readonly string[], holds: () => boolean): Promise<void> {
  const step = async (): Promise<boolean> => {
    for (const node of nodes) await database.act(node, 'monitor');
    return holds();
  };
  await until(String(holds), step, timeoutMs, 300);
}

const recordOf = ({ work }: Database): string => readFileSync(join(work, 'record'), 'utf8');

/** The primary comes first. */
const untilMembers = (database: Database, ...nodes: readonly string[]): Promise<void> =>
  monitorUntil(
    database,
    nodes,
    () =>
      parseRecord(recordOf(database)).members.join() === nodes.join() &&
      nodes.slice(1).every((node) => database.attribute('replication-db', node) === 'in-sync'),
  );

const untilBroken = (database: Database, node: string, ...others: readonly string[]): Promise<void> =>
  monitorUntil(
    database,
    [...others, node],
    () => database.attribute('replication-db', node)?.startsWith('broken') === true,
  );

/** `b` takes over from `a`, acknowledges a write alone, and fails too. */
async function loseBoth(database: Database): Promise<void> {
  await database.crash(a);
  await database.must(b, 'promote');
  await untilMembers(database, b);
  await database.write(b);
  await database.crash(b);
}

describe.for([
  ['MariaDB', mariadb, hasMariadb],
  ['Redis', redis, hasRedis],
] as const)('%s', ([, open, { unmet }]) => {
  const options = { ...skipIf(unmet), timeout: 300_000 };

  test('promotes the server with the newest data after the cluster has lost its term', options, async () => {
    const database = await open();
    await database.form();
    const record = recordOf(database);
    await loseBoth(database);
    // Quorum is overridden on `a`, whose CIB then prevails.
    writeFileSync(join(database.work, 'record'), record);
    await database.must(a, 'start');
    await untilBroken(database, a);
    await database.must(b, 'start');
    await monitorUntil(database, [b, a], () => [a, b].some((node) => database.attribute('score', node) === '100'));
    expect([a, b].map((node) => database.attribute('score', node))).toEqual(['-INFINITY', '100']);
    await database.must(b, 'promote');
    await untilMembers(database, b, a);
    await until('the write is applied', async () => (await database.count(a)) === 1, timeoutMs);
  });

  test('shows the age of a stale server, and keeps what its forced promotion discards', options, async () => {
    const database = await open();
    const began = Date.now();
    await database.form();
    await database.act(a, 'monitor');
    await loseBoth(database);
    await database.must(a, 'start');
    await untilBroken(database, a);
    const currentAt = Number(database.attribute('db-current-at', a));
    expect([currentAt > began, currentAt < Date.now()]).toEqual([true, true]);
    writeFileSync(join(database.work, `request@${a}`), 'promote');
    await database.must(a, 'promote');
    await database.must(b, 'start');
    await untilMembers(database, a, b);
    await monitorUntil(database, [b], () => database.attribute('db-kept', b) !== undefined);
    expect(database.attribute('db-kept', b)).toMatch(/^\d+:[^:]+kept-\w+Z$/u);
    expect([await database.count(b), database.attribute('db-current-at', a)]).toEqual([0, undefined]);
  });

  test(
    'copies nothing below a missing mount, and rejoins when it is mounted',
    { ...options, ...skipIf(unmet, needs('root').unmet) },
    async () => {
      const database = await open();
      const [disk, point] = [join(database.work, 'disk'), join(database.work, b)];
      mkdirSync(disk);
      const mount = () => run(['mount', '--mkdir', '--bind', disk, point]);
      await mount();
      onTestFinished(async () => void (await tryRun(['umount', '-l', point])));
      await database.form();
      await database.must(b, 'stop');
      await run(['umount', point]);
      await untilMembers(database, a);
      await database.write(a);
      await database.must(b, 'start');
      await untilBroken(database, b, a);
      expect(database.attribute('replication-db', b)).toContain(`${point} is not mounted`);
      expect(await database.isEmpty(b)).toBe(true);
      await mount();
      await untilMembers(database, a, b);
      await until('the write is applied', async () => (await database.count(b)) === 1, timeoutMs);
      expect(database.attribute('db-kept', b)).toBeUndefined();
    },
  );
});

test(
  'a MariaDB primary that was alone is not promoted from a snapshot',
  { ...skipIf(hasMariadb.unmet), timeout: 300_000 },
  async () => {
    const database = await mariadb();
    const { servers, work } = database;
    const [data, snapshot, newest] = [join(work, a), join(work, 'snapshot'), join(work, 'newest')];
    await database.form();
    await database.must(b, 'stop');
    await untilMembers(database, a);
    await servers.withServer(a, async ({ instance }) => {
      instance.signal('SIGSTOP');
      await run(['cp', '-a', data, snapshot]);
      instance.signal('SIGCONT');
    });
    await database.write(a);
    await database.act(a, 'monitor');
    await database.crash(a);
    renameSync(data, newest);
    renameSync(snapshot, data);
    await database.must(a, 'start');
    await untilBroken(database, a);
    expect([await database.count(a), (await database.act(a, 'promote')).code]).toEqual([0, 1]);
    await database.must(a, 'stop');
    renameSync(data, snapshot);
    renameSync(newest, data);
    await database.must(a, 'start');
    await monitorUntil(database, [a], () => database.attribute('score', a) === '100');
    await database.must(a, 'promote');
    expect(await database.count(a)).toBe(1);
  },
);

test(
  'a Redis replica whose full copy cannot be loaded is not promoted',
  { ...skipIf(hasRedis.unmet), timeout: 120_000 },
  async () => {
    const database = await redis();
    const { pair } = database;
    await database.form();
    await database.write(a);
    await until('the write is applied', async () => (await database.count(b)) === 1, timeoutMs);
    const port = Number(/tcp_port:(\d+)/u.exec(await pair.redis(a, 'INFO', 'server'))?.[1]);
    await database.crash(a);
    // It stands for a primary of a later release, and sends a snapshot in an unknown format.
    const newer = createServer((socket) =>
      socket
        .on('error', () => socket.destroy())
        .on('data', (data) => {
          const count = String(data).match(/PING|AUTH|REPLCONF/gu)?.length ?? 0;
          if (String(data).includes('PSYNC'))
            socket.write(`+FULLRESYNC ${'a'.repeat(40)} 9\r\n$18\r\nREDIS0099xxxxxxxxx`);
          else socket.write('+OK\r\n'.repeat(count));
        }),
    ).listen(port, a);
    onTestFinished(() => void newer.close());
    await once(newer, 'listening');
    await until('the data is erased', () => database.isEmpty(b), timeoutMs);
    expect((await database.act(b, 'promote')).code).toBe(1);
    expect(database.attribute('db-position', b)).toBe('0 0 snapshot');
  },
);

test(
  'a Redis replica whose full copies keep failing says so, and keeps trying',
  { ...skipIf(hasRedis.unmet), timeout: 120_000 },
  async () => {
    const database = await redis();
    const { pair } = database;
    await database.form();
    await database.write(a);
    await database.must(b, 'stop');
    await untilMembers(database, a);
    await pair.redis(a, 'CONFIG', 'SET', 'rdb-key-save-delay', '5000000');
    await database.must(b, 'start');
    const isReported = async (): Promise<boolean> => {
      const { stderr } = await pair.act(b, 'monitor');
      await pair.redis(a, 'CLIENT', 'KILL', 'TYPE', 'replica');
      return stderr.includes('client-output-buffer-limit');
    };
    await until('the failures are reported', isReported, timeoutMs, 700);
    await pair.redis(a, 'CONFIG', 'SET', 'rdb-key-save-delay', '0');
    await untilMembers(database, a, b);
    await database.must(b, 'monitor');
  },
);
