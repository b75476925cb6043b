/** Checks that the watchdog and the SBD disk slots are always served by exactly one of sbd and systoled. */
import { allPrimitives, type Configuration, type Primitive } from '@systole/cib';
import type { World } from './steps.ts';

/** Returns the fence devices that write a message with sbd and assume success once a timeout has passed. */
export const sbdDevices = ({ resources }: Configuration): readonly Primitive[] =>
  allPrimitives(resources).filter(
    ({ agent }) => agent?.class === 'stonith' && /^(?:external\/sbd|fence_sbd)$/.test(agent.type),
  );

/**
 * Returns why maintenance must not end: such a device would report a node as fenced although nothing on that node reads
 * the message.
 */
export function unreadDisksProblem({ machines }: World, configuration: Configuration): string | undefined {
  const devices = sbdDevices(configuration).map(({ id }) => id);
  const nodes = [...machines].flatMap(([name, facts]) =>
    facts?.selfFencing?.hasDisks === true && facts.selfFencing.hasWatchdog ? [] : [name],
  );
  if (devices.length === 0 || nodes.length === 0) return undefined;
  return (
    `sbd has stopped, so ${devices.join(', ')} would report ${nodes.join(', ')} as fenced while resources are still running there. On each of these nodes, run:\n` +
    '  systole sbd device add DISK\n  systole sbd configure watchdog-device=/dev/watchdog\n  systole cluster restart\n' +
    "If one of them is down, change the device's agent to fence_disk, which verifies that its messages are read"
  );
}

/** Returns why a rollback must not start: sbd could not open the watchdog, and Corosync does not start without sbd. */
export function takenWatchdogProblem({ machines }: World): string | undefined {
  const nodes = [...machines].flatMap(([name, facts]) =>
    facts?.selfFencing?.hasWatchdog === true && facts.saved?.enabled.includes('sbd') === true ? [name] : [],
  );
  if (nodes.length === 0) return undefined;
  return `sbd needs the watchdog, which systoled holds on ${nodes.join(', ')}. Run systole maintenance on, then on each of these nodes:\n  systole sbd purge\n  systole cluster restart`;
}
