/** S46: a node that has not been seen since the cluster started has `dc-deadtime` to boot before it is fenced. */
import type { Cib } from '@systole/cib';
import type { Law } from './law.ts';

/** The default of `dc-deadtime`, less the drift of a clock. */
const DEADTIME_MS = 19_900;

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
      const isMember = cib?.configuration.nodes.some(
        ({ name, type = 'member' }) => name === effect.target && type === 'member',
      );
      const wasSeen = cib?.status.nodes.some(
        ({ name, inCluster }) => name === effect.target && inCluster !== undefined,
      );
      const uptimeMs = world.now - (startedAt.get(event.daemon) ?? 0);
      if (isMember !== true || wasSeen === true || uptimeMs >= DEADTIME_MS) return undefined;
      return `${world.nameOf(event.machine)} fences ${effect.target}, which it has never seen, ${uptimeMs} ms after it started`;
    },
  };
}
