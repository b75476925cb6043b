/** The servers whose write rates are compared, and the load on them. All have the same settings, apart from their replication. */
import { appendFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Lab } from '../../lab/cluster.ts';
import { run, sleep, until } from '../../lab/command.ts';
import { copySettings, type DatabaseName, mountDatabase, seedDatabase } from '../../lab/replicated-databases.ts';
import { backMs } from './contender.ts';
import { galeraSettings } from './galera.ts';
import { nodes, replicated } from './replicated.ts';

export const slowSyncMs = 20;
/** A standby that is far behind after a short load may need minutes on a slow disk. */
const catchUpMs = 600_000;
/** By then, all clients have connected. */
const warmUpMs = 1000;

export interface Servers extends AsyncDisposable {
  /** The first node takes the writes. */
  readonly lab: Lab;
}

/** Debian's sizes, instead of the lab's small ones. */
const sizes = 'innodb_buffer_pool_size=128M\ninnodb_log_file_size=96M';

async function tuneMariadb(
  work: string,
  members: readonly string[],
  more = (_node: string): string => '',
): Promise<void> {
  const library = join(work, 'slow-sync.so');
  await run([
    'gcc',
    '-shared',
    '-fPIC',
    `-DSYNC_MS=${slowSyncMs}`,
    '-o',
    library,
    join(import.meta.dirname, 'slow-sync.c'),
  ]);
  for (const node of members) {
    const etc = join(work, `${node}-etc`);
    await appendFile(join(etc, 'ld.so.preload'), `${library}\n`);
    await writeFile(join(etc, 'mysql/mariadb.conf.d/91-bench.cnf'), `[mysqld]\n${more(node)}\n${sizes}\n`);
  }
}

export async function setSlowDisks({ lab }: Servers, work: string, isSlow: boolean): Promise<void> {
  for (const flag of lab.nodes.map((node) => join(work, `${node}-etc/slow-disk`)))
    await (isSlow ? writeFile(flag, '') : rm(flag, { force: true }));
}

/** Machines without a cluster manager, on which `start` starts the servers. */
async function unmanaged(
  name: DatabaseName,
  work: string,
  members: readonly string[],
  start: (lab: Lab) => Promise<void>,
): Promise<Servers> {
  await using stack = new AsyncDisposableStack();
  const prepare = mountDatabase(work, name, `${work}/$(hostname)-data`);
  const lab = stack.adopt(await Lab.open({ nodes: members, prepare }), (one) => one.close());
  await start(lab);
  const opened = stack.move();
  return { lab, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

async function standAlone(name: DatabaseName, work: string): Promise<Servers> {
  await copySettings(work, name, ['n1']);
  if (name === 'mariadb')
    await tuneMariadb(work, ['n1'], () => 'bind_address=0.0.0.0\nlog_bin=binlog\nbinlog_format=ROW\nsync_binlog=1');
  else await appendFile(join(work, 'n1-etc/redis/redis.conf'), 'bind *\n');
  return unmanaged(name, work, ['n1'], (lab) => seedDatabase(lab, name));
}

/** Every node syncs each commit, and has as many applier threads as a standby of ours. */
async function galera(work: string): Promise<Servers> {
  await copySettings(work, 'mariadb', nodes);
  const durable = 'innodb_flush_log_at_trx_commit=1\nwsrep_slave_threads=4';
  const first = (node: string): string => (node === 'n1' ? 'wsrep_new_cluster' : '');
  await tuneMariadb(work, nodes, (node) => `${galeraSettings(node)}${durable}\n${first(node)}`);
  return unmanaged('mariadb', work, nodes, async (lab) => {
    await seedDatabase(lab, 'mariadb');
    for (const machine of nodes.slice(1).map((node) => lab.machine(node))) {
      await machine.run('sh', '-c', 'setsid --fork mariadbd --user=mysql >/run/mysqld/log 2>&1');
      const hasJoined = async (): Promise<boolean> =>
        (await machine.tryRun(['mariadb', '-e', 'SELECT * FROM shop.orders'])).code === 0;
      await until(`${machine.name} has joined`, hasJoined, backMs, 500);
    }
  });
}

async function underSystole(name: DatabaseName, work: string): Promise<Servers> {
  await using stack = new AsyncDisposableStack();
  const contender = stack.use(
    await replicated(name, work, name === 'mariadb' ? () => tuneMariadb(work, nodes) : undefined),
  );
  await contender.primary();
  stack.move();
  return contender;
}

interface Load {
  /** Systole's is the first. */
  readonly contenders: Readonly<Record<string, (work: string) => Promise<Servers>>>;
  readonly hasSlowDisks: boolean;
  /** On the first node: empties what the load fills. */
  readonly reset: string;
  /** On the client: each client commits one small write after another, without TLS, until it is killed. */
  readonly write: (host: string, clients: number) => string;
  /** On any node: prints the number of writes that it has applied. */
  readonly count: string;
}

const redisCli = 'REDISCLI_AUTH=secret redis-cli -e';

export const loads: Readonly<Record<DatabaseName, Load>> = {
  mariadb: {
    contenders: {
      Systole: (work) => underSystole('mariadb', work),
      Galera: galera,
      'stand-alone': (work) => standAlone('mariadb', work),
    },
    hasSlowDisks: true,
    reset: "mariadb shop -e 'CREATE OR REPLACE TABLE commits (id BIGINT AUTO_INCREMENT PRIMARY KEY)'",
    write: (host, clients) =>
      `mariadb-slap --skip-ssl -h ${host} -u client -psecret --create-schema shop --no-drop -c ${clients} --number-of-queries 1000000000 -q 'INSERT INTO commits VALUES ()'`,
    count: "mariadb shop -Ne 'SELECT COUNT(*) FROM commits'",
  },
  redis: {
    contenders: { Systole: (work) => underSystole('redis', work), 'stand-alone': (work) => standAlone('redis', work) },
    hasSlowDisks: false,
    reset: `${redisCli} SET commits 0`,
    write: (host, clients) => `redis-benchmark -h ${host} -a secret -q -c ${clients} -n 10000000 -l INCR commits`,
    count: `${redisCli} GET commits`,
  },
};

export interface Measurement {
  readonly perSecond: number;
  /** From the end of the load until all other nodes have applied it. */
  readonly catchUpS: number;
}

export async function measure({ lab }: Servers, load: Load, clients: number, seconds: number): Promise<Measurement> {
  const [first = '', ...others] = lab.nodes;
  const countOn = async (node: string): Promise<number> => Number(await lab.machine(node).run('sh', '-c', load.count));
  await lab.machine(first).run('sh', '-c', load.reset);
  const hasReset = async (node: string): Promise<boolean> =>
    (await lab.machine(node).tryRun(['sh', '-c', load.count])).stdout.trim() === '0';
  for (const node of others) await until(`${node} is ready`, () => hasReset(node), catchUpMs, 200);

  const sample = async (): Promise<readonly [count: number, at: number]> => [await countOn(first), performance.now()];
  const rateUnderLoad = async (): Promise<number> => {
    await using _load = lab.client.startScoped(
      ['sh', '-c', `exec ${load.write(lab.address(first), clients)}`],
      () => undefined,
    );
    await until('the clients write', async () => (await countOn(first)) > clients, backMs, 200);
    await sleep(warmUpMs);
    const [before, from] = await sample();
    await sleep(seconds * 1000);
    const [after, to] = await sample();
    return ((after - before) * 1000) / (to - from);
  };
  const perSecond = await rateUnderLoad();
  const [count, endedAt] = await sample();
  for (const node of others)
    await until(`${node} has caught up`, async () => (await countOn(node)) >= count, catchUpMs, 100);
  return { perSecond, catchUpS: (performance.now() - endedAt) / 1000 };
}
