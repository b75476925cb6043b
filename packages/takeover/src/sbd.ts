/** A watchdog and the slots on shared disks are served by sbd or by our daemon: never by both, and not by neither. */
import { allPrimitives, type Configuration, type Primitive } from '@systole/cib';
import type { World } from './steps.ts';

/** Fence devices that write a message with sbd, and count the time that has passed since as proof. */
export const sbdDevices = ({ resources }: Configuration): readonly Primitive[] =>
  allPrimitives(resources).filter(
    ({ agent }) => agent?.class === 'stonith' && /^(?:external\/sbd|fence_sbd)$/.test(agent.type),
  );

/** Why maintenance must not end: such a device would report a node as fenced that has never read its message. */
export function unreadDisksProblem({ machines }: World, configuration: Configuration): string | undefined {
  const devices = sbdDevices(configuration).map(({ id }) => id);
  const nodes = [...machines].flatMap(([name, facts]) =>
    facts?.selfFencing?.hasDisks === true && facts.selfFencing.hasWatchdog ? [] : [name],
  );
  if (devices.length === 0 || nodes.length === 0) return undefined;
  return (
    `sbd has ended, and ${devices.join(', ')} would report ${nodes.join(', ')} as fenced while services run on there. On each of them:\n` +
    '  systole sbd device add DISK\n  systole sbd configure watchdog-device=/dev/watchdog\n  systole cluster restart\n' +
    'If one of them is lost, give the device the agent fence_disk, which checks that its messages are read'
  );
}

/** Why the way back must not begin: sbd would not get the watchdog, and without sbd Corosync does not start. */
export function takenWatchdogProblem({ machines }: World): string | undefined {
  const nodes = [...machines].flatMap(([name, facts]) =>
    facts?.selfFencing?.hasWatchdog === true && facts.saved?.enabled.includes('sbd') === true ? [name] : [],
  );
  if (nodes.length === 0) return undefined;
  return `sbd needs the watchdog that systoled has on ${nodes.join(', ')}. Say systole maintenance on, then on each of them:\n  systole sbd purge\n  systole cluster restart`;
}
