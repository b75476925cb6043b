/** A database managed by Systole's built daemons and its usual agent. */
import { openCluster } from '../../netns/cluster.ts';
import { buildPrograms } from '../../support/build.ts';
import { backMs, type Contender } from './contender.ts';
import type { Database } from './database.ts';

export async function underSystole(database: Database): Promise<Contender> {
  const { nodes, quorum = {}, prepare, server, insert } = database;
  const programs = await buildPrograms();
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await openCluster(database.configuration, { nodes, quorum, prepare, programs }));
  const { lab } = cluster;
  await database.create(cluster, await cluster.runsOn('address'));
  const opened = stack.move();
  return {
    lab,
    server,
    insert,
    stored: () => database.stored(cluster),
    primary: async () => {
      await lab.settled(nodes, backMs); // a node that has just booted first reports its old state
      await lab.until('all replicas have caught up', () => database.isWhole(cluster), backMs, 500);
      await lab.settled(nodes, backMs);
      return cluster.runsOn('address');
    },
    move: (from, to) => database.move(cluster, from, to),
    repair: async (node, fault) => {
      const other = nodes.find((each) => each !== node);
      await cluster.runsOn('address', other);
      const overlaps = cluster.watch.overlaps();
      if (overlaps.length > 0) throw new Error(`two nodes had the address: ${JSON.stringify(overlaps)}`);
      // The same node loses power repeatedly, which triggers flap damping.
      await lab.systole(other ?? '', 'node', 'readmit', node);
      await database.repair(cluster, node, fault);
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
