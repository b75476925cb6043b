/**
 * Redis with a primary and two replicas. Replication is asynchronous, so the client waits for the replicas explicitly.
 */
import { example } from '../../lab/example.ts';
import { address, type TestCluster } from '../../netns/cluster.ts';
import { prepareRedis } from '../../netns/redis.ts';
import type { Database } from './database.ts';

const ask = ({ lab }: TestCluster, ...words: readonly string[]): Promise<string> =>
  lab.client.tryRun(['timeout', '3', 'redis-cli', '-h', address, ...words]).then(({ stdout }) => stdout.trim());

export async function redis(): Promise<Database> {
  return {
    nodes: ['n1', 'n2', 'n3'],
    configuration: (await example('redis/redis.crm')).replaceAll('store-ip', 'address'),
    prepare: prepareRedis,
    server: 'redis-server',
    create: () => Promise.resolve(),
    // Succeeds if at least one replica is connected and all connected replicas have the row.
    insert:
      `set -- $(printf 'SADD orders %s\\nWAIT 2 200\\nINFO replication\\n' $i | redis-cli -h ${address} | tr -d '\\r' | ` +
      `sed -n '1,2p; s/^connected_slaves://p') && [ "\${2:-0}" -ge 1 ] && [ "$2" = "$3" ]`,
    stored: async (cluster) => new Set((await ask(cluster, 'SMEMBERS', 'orders')).split('\n').map(Number)),
    isWhole: async (cluster) => (await ask(cluster, 'INFO', 'replication')).includes('connected_slaves:2'),
    move: ({ lab }, from, to) => lab.systole(from, 'resource', 'move', 'store', to),
    repair: async (cluster, node) => {
      await cluster.boot(node);
      await cluster.lab.settled([node]);
      await cluster.lab.systole(node, 'resource', 'cleanup', 'store');
    },
  };
}
