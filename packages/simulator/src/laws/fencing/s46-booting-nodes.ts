/** S46: a node that has not been seen since the cluster started has `dc-deadtime` to boot before it is fenced. */
import type { Cib } from '@systole/cib';
import { DEADTIME_MS, type Law, wasSeen } from '../shared/law.ts';

/** Allows for the drift of a clock. */
const DRIFT_MS = 100;

export function sparesBootingNodes(): Law {
  const startedAt = new Map<number, number>();
  const cibs = new Map<number, Cib>();
  return {
    id: 'S46',
    statement: 'a node that may still be booting is not fenced before dc-deadtime has passed',
    see: (event, world) => {
      if (event.type === 'daemonStarted') startedAt.set(event.daemon, world.now);
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'cibChanged') cibs.set(event.daemon, effect.after);
      if (effect.type !== 'fence' || effect.client !== 'te' || effect.action === 'on') return undefined;
      const cib = cibs.get(event.daemon);
      if (cib === undefined || wasSeen(cib, effect.target)) return undefined;
      const isMember = cib.configuration.nodes.some(
        ({ name, type = 'member' }) => name === effect.target && type === 'member',
      );
      const uptimeMs = world.now - (startedAt.get(event.daemon) ?? 0);
      if (!isMember || uptimeMs >= DEADTIME_MS - DRIFT_MS) return undefined;
      return `${world.nameOf(event.machine)} fences ${effect.target}, which it has never seen, ${uptimeMs} ms after it started`;
    },
  };
}
