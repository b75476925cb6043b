/** PostgreSQL with synchronous replication, managed by the PAF agent. */
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { example } from '../../lab/example.ts';
import { address, type TestCluster } from '../../netns/cluster.ts';
import {
  type Disks,
  makeDisks,
  pafDisks,
  pafInDataDirectory,
  personalise,
  prepare,
  programs,
  query,
} from '../../netns/postgresql.ts';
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
}

const otherThan = (cluster: TestCluster, node: string): string =>
  cluster.lab.nodes.find((name) => name !== node && cluster.lab.machine(name).isOn) ?? '';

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
