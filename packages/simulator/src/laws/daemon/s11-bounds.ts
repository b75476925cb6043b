/** S11: no queue of a node exceeds its bound. Periodic sampling is sufficient, because unbounded growth persists. */
import type { Law } from '../shared/law.ts';

const EVERY_MS = 250;

export function bounds(): Law {
  let next = 0;
  const daemons = new Map<number, number>();
  return {
    id: 'S11',
    statement: 'no queue grows beyond its bound',
    see: (event, world) => {
      if (event.type === 'daemonStarted') daemons.set(event.daemon, event.machine);
      else if (event.type === 'daemonEnded') daemons.delete(event.daemon);
      if (world.now < next) return undefined;
      next = world.now + EVERY_MS;
      for (const machine of daemons.values()) {
        for (const { queue, count, max } of world.queueUsage(machine))
          if (count > max) return `${queue} of ${world.nameOf(machine)} has ${count} entries; the limit is ${max}`;
      }
      return undefined;
    },
  };
}
