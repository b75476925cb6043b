/** What PostgreSQL and MariaDB under Pacemaker share: machines with systemd, a simulated BMC for each, and a floating IP address. */
import { ManagementBoards } from '../../lab/management-boards.ts';
import { addDataDisks } from '../../lab/data-disks.ts';
import { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { serviceAddress } from '../../service-faults/setup.ts';
import { buildVersion } from '../../support/build.ts';
import { ipAddress, SystemdPacemaker } from '../pacemaker/systemd-pacemaker.ts';

/** The resource `address`, for the promotable clone `database`. */
export const addressOfPrimary = `${ipAddress('address', serviceAddress)}
colocation address-with-primary inf: address database:Promoted
order promote-then-address Mandatory: database:promote address:start symmetrical=false
order demote-then-address-stop Optional: database:demote address:stop symmetrical=false
rsc_defaults resource-stickiness=100`;

/**
 * The machines are added to `stack`. Fencing is as fast as Pacemaker allows: the devices have no delay, and leave a node off
 * instead of waiting until it is on again.
 */
export async function openFencedPacemaker(
  stack: AsyncDisposableStack,
  nodes: readonly string[],
  dataDirectory: string,
): Promise<{ readonly cluster: SystemdCluster; readonly pacemaker: SystemdPacemaker }> {
  const { debianPackage } = await buildVersion();
  const cleanUp = stack.use(new AsyncDisposableStack());
  const cluster = stack.use(await SystemdCluster.open(debianPackage, nodes, { firmwareS: 0 }));
  await addDataDisks(cluster, dataDirectory, '3G', cleanUp);
  const boards = new ManagementBoards(cluster.lab);
  stack.defer(() => boards.close());
  await boards.open();
  const pacemaker = new SystemdPacemaker(cluster.machines);
  await pacemaker.start();
  const devices = nodes.flatMap((node) => [
    boards.device(node),
    `location power-not-on-${node} power-${node} -inf: ${node}`,
  ]);
  await pacemaker.load([...devices, 'property stonith-enabled=true stonith-action=off'].join('\n'));
  return { cluster, pacemaker };
}
