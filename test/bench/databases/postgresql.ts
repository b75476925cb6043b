/** PostgreSQL with synchronous replication, managed by the pgsql and PAF agents. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { example } from '../../lab/example.ts';
import { address, type TestCluster } from '../../netns/cluster.ts';
import {
  type Disks,
  inDataDirectory,
  makeDisks,
  pafDisks,
  pafInDataDirectory,
  personalise,
  pgsqlDisks,
  prepare,
  programs,
  query,
} from '../../netns/postgresql.ts';
import { root } from '../../support/repository.ts';
import type { Database } from './database.ts';

const common = {
  server: 'postgres',
  insert: `PGCONNECT_TIMEOUT=2 ${programs}/psql -h ${address} -U postgres -qc "INSERT INTO orders VALUES ($i)" postgres`,
  create: (cluster: TestCluster) => query(cluster, 'CREATE TABLE orders (number INT PRIMARY KEY)'),
  stored: async (cluster: TestCluster) =>
    new Set((await query(cluster, 'SELECT number FROM orders')).split('\n').map(Number)),
};

/**
 * Copies the primary's data to a node whose server is stopped. The directory itself is kept, because it may be a mount
 * point.
 */
async function recopy({ lab }: TestCluster, disks: Disks, node: string): Promise<void> {
  const data = join(disks.work, node, 'main');
  await run(['find', data, '-mindepth', '1', '-delete']);
  const copy = `${programs}/pg_basebackup -h ${address} -U postgres -X stream -c fast -R -D ${data}`;
  await lab.client.run('runuser', '-u', 'postgres', '--', 'sh', '-c', copy);
  await run(['sh', '-c', personalise(disks, node)]);
  await run(['rm', '-f', join(disks.work, node, 'pgsql', 'tmp', 'PGSQL.lock')]);
}

const otherThan = (cluster: TestCluster, node: string): string =>
  cluster.lab.nodes.find((name) => name !== node && cluster.lab.machine(name).isOn) ?? '';

/** Copies the primary's data to a node that is online, whether or not its server is running. */
async function copyInPlace(cluster: TestCluster, disks: Disks, node: string): Promise<void> {
  const { lab } = cluster;
  const ask = otherThan(cluster, node);
  await lab.systole(ask, 'node', 'standby', node);
  await lab.settled([ask]);
  await recopy(cluster, disks, node);
  await lab.systole(ask, 'resource', 'cleanup', 'database');
  await lab.systole(ask, 'node', 'online', node);
}

/** Uses the example's `pg_ctl-wait`, which must be readable by the database user. */
export async function pgsqlThatWaits(work: string): Promise<Database> {
  const pgctl = join(work, 'pg_ctl-wait');
  await copyFile(join(root, 'examples', 'postgresql', 'pg_ctl-wait'), pgctl);
  return pgsql(work, { [`pgctl=${programs}/pg_ctl`]: `pgctl=${pgctl} pg_controldata=${programs}/pg_controldata` });
}

export async function pgsql(work: string, replaced: Readonly<Record<string, string>> = {}): Promise<Database> {
  const disks = pgsqlDisks(work);
  await makeDisks(disks);
  return {
    ...common,
    nodes: disks.nodes,
    quorum: { two_node: true },
    // A namespace machine reboots so quickly that it would return in the middle of the failover.
    configuration: `${await example('postgresql/postgresql.crm', { ...inDataDirectory, ...replaced })}property fencing-action=off\n`,
    prepare: prepare(work),
    isWhole: async ({ lab }) => {
      const asked = disks.nodes.find((node) => lab.machine(node).isOn) ?? '';
      const seen = disks.nodes.map((node) =>
        lab.trySystole(asked, ['node', 'attribute', node, 'show', 'pgsql-data-status']),
      );
      return (await Promise.all(seen)).some(({ stdout }) => stdout.includes('STREAMING|SYNC'));
    },
    move: ({ lab }, from) => lab.systole(from, 'node', 'standby', from),
    repair: async (cluster, node, fault) => {
      if (fault === 'switchover') {
        await run(['rm', '-f', join(work, node, 'pgsql', 'tmp', 'PGSQL.lock')]);
        await cluster.lab.systole(otherThan(cluster, node), 'node', 'online', node);
      } else if (fault === 'power cut') {
        await recopy(cluster, disks, node);
        await cluster.boot(node);
      } else await copyInPlace(cluster, disks, node);
    },
  };
}

export async function paf(work: string): Promise<Database> {
  const disks = pafDisks(work);
  await makeDisks(disks, true);
  const isWhole = async (cluster: TestCluster): Promise<boolean> =>
    (await query(cluster, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")) === '2';
  return {
    ...common,
    nodes: disks.nodes,
    configuration: await example('postgresql/paf.crm', pafInDataDirectory),
    prepare: prepare(work),
    isWhole,
    move: ({ lab }, from, to) => lab.systole(from, 'resource', 'move', 'database', to),
    repair: async (cluster, node, fault) => {
      if (fault === 'power cut') {
        await recopy(cluster, disks, node);
        await cluster.boot(node);
      } else if (fault === 'server killed') {
        // PAF recovers a crashed server in place when it can.
        await cluster.lab.systole(otherThan(cluster, node), 'resource', 'cleanup', 'database');
      }
    },
  };
}
