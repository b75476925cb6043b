/** Redis or MariaDB on three nodes, as `systole redis setup` and `systole mariadb setup` leave them, with the default timing profile and IPMI fencing. */
import type { StatusReport } from '@systole/api';
import { ManagementBoards } from '../../lab/management-boards.ts';
import {
  copySettings,
  type DatabaseName,
  labDatabases,
  mountDatabase,
  seedDatabase,
  setUpDatabase,
  storedNumbers,
  writerCommand,
} from '../../lab/replicated-databases.ts';
import { address, openCluster } from '../../netns/cluster.ts';
import { buildPrograms } from '../../support/build.ts';
import { backMs, type Contender, writeEveryMs } from './contender.ts';

export const nodes = ['n1', 'n2', 'n3'];

/** These machines would boot during the failover, on the same CPUs, so a fenced one stays off until the trial has ended. */
const configuration = `
rsc_defaults resource-stickiness=100
property fencing-action=off`;

/** `adapt` may change the nodes' settings before they boot. */
export async function replicated(name: DatabaseName, work: string, adapt?: () => Promise<void>): Promise<Contender> {
  const programs = await buildPrograms();
  await copySettings(work, name, nodes);
  await adapt?.();
  await using stack = new AsyncDisposableStack();
  const prepare = mountDatabase(work, name, `${work}/$(hostname)-data`);
  const cluster = stack.use(await openCluster(configuration, { nodes, prepare, programs }));
  const { lab } = cluster;
  const boards = new ManagementBoards(lab);
  stack.defer(() => boards.close());
  await boards.open();
  const fencing = [...nodes.map((node) => boards.device(node)), 'property fencing-enabled=true'].join('\n');
  await lab.systole('n1', '--wait', 'configure', 'load', 'update', await lab.file('fencing.crm', fencing));
  await seedDatabase(lab, name);
  await setUpDatabase(lab, name, address);
  const isWhole = async (): Promise<boolean> => {
    const { resources = [] } = ((await lab.status('n1')) ?? {}) as Partial<StatusReport>;
    return resources.filter(({ replication }) => replication?.isPromotable === true).length === nodes.length - 1;
  };
  const opened = stack.move();
  return {
    lab,
    server: labDatabases[name].server,
    insert: writerCommand(name, [address], writeEveryMs),
    stored: () => storedNumbers(lab, name, address),
    primary: async () => {
      await lab.settled(nodes, backMs); // a node that has just booted first reports its old state
      await lab.until('all standbys have caught up', isWhole, backMs, 500);
      await lab.settled(nodes, backMs);
      return await cluster.runsOn(`${name}-ip`);
    },
    move: (from, to) => lab.systole(from, 'service', 'move', name, to),
    repair: async (node, fault) => {
      const other = nodes.find((each) => each !== node) ?? '';
      await cluster.runsOn(`${name}-ip`, other);
      const overlaps = cluster.watch.overlaps();
      if (overlaps.length > 0) throw new Error(`two nodes had the address: ${JSON.stringify(overlaps)}`);
      if (fault === 'switchover') return;
      // The same node loses power repeatedly, which triggers flap damping.
      await lab.systole(other, 'node', 'readmit', node);
      await cluster.boot(node);
      await lab.settled([node]);
      await lab.systole(node, 'resource', 'cleanup', name);
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
