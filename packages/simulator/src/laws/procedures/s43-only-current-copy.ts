/** S43: `node reboot` does not drain a primary while all of its replicas are stale, and their agents have had time to report it. */
import { resourceIdOf } from '@systole/cib';
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

/** A monitor interval, and the time from the command's decision to its commit. */
const REPORTED_MS = 8000;

export function currentCopyStays(): Law {
  const drained = new Set<number>();
  /** The last event that may have delayed a report or erased it. */
  let disturbedAt = 0;

  const soleCopyOn = (machine: number, world: TrueWorld): string | undefined =>
    world
      .running(machine)
      .filter(({ state }) => state === 'promoted')
      .map(({ instance }) => resourceIdOf(instance))
      .find((resource) => {
        const replicas = firstMachines(world.settings.nodes).filter(
          (other) =>
            other !== machine && world.running(other).some(({ instance }) => resourceIdOf(instance) === resource),
        );
        return replicas.length > 0 && replicas.every((other) => world.isStale(other, resource));
      });

  return {
    id: 'S43',
    statement: 'a rolling reboot never takes down the only current copy',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind !== 'operator') {
        const { fault } = event;
        disturbedAt = Math.max(
          disturbedAt,
          world.now + (fault.kind !== 'replication' && 'forMs' in fault ? fault.forMs : 0),
        );
      }
      if (event.type !== 'cib') return undefined;
      const { kind, node, restoresOnline } = event.cib.status.procedure ?? {};
      const isDrained = kind === 'reboot' && node === world.nameOf(event.machine) && restoresOnline === true;
      const begins = isDrained && !drained.has(event.machine);
      drained[isDrained ? 'add' : 'delete'](event.machine);
      const resource = begins && world.now - disturbedAt > REPORTED_MS ? soleCopyOn(event.machine, world) : undefined;
      return resource && `${node} is drained, although it has the only current copy of ${resource}`;
    },
  };
}
