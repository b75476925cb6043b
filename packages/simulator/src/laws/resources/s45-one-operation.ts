/**
 * S45: while an operation that changes a resource is in flight, no later transition orders another one for that resource,
 * on any node. The instances of an anonymous clone are one resource.
 */
import type { Cib } from '@systole/cib';
import type { Law } from '../shared/law.ts';

/** A DC plans without an operation whose result is overdue by `cluster-delay`. */
const CLUSTER_DELAY_MS = 60_000;
const changing: ReadonlySet<string> = new Set(['start', 'stop', 'promote', 'demote', 'migrate_to', 'migrate_from']);

const transitionOf = (transitionKey: string): string | undefined => transitionKey.split(':').at(-1);

export function oneOperationPerResource(): Law {
  const cibs = new Map<number, Cib>();
  const orderedAt = new Map<string, number>();
  return {
    id: 'S45',
    statement: 'no operation is ordered for a resource while one from an earlier transition is in flight',
    see: (event, world) => {
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'cibChanged') cibs.set(event.daemon, effect.after);
      if (effect.type !== 'send' || effect.message.type !== 'perform') return undefined;
      const { to, action, transitionKey } = effect.message;
      if (!changing.has(action.operation)) return undefined;
      orderedAt.set(transitionKey, world.now);
      for (const { name, inCluster, history } of cibs.get(event.daemon)?.status.nodes ?? []) {
        const records = inCluster === 'true' ? history.find(({ id }) => id === action.resource)?.operations : [];
        const earlier = records?.find(
          ({ status, operation, transitionKey: key = '' }) =>
            status === -1 &&
            changing.has(operation) &&
            transitionOf(key) !== transitionOf(transitionKey) &&
            world.now - (orderedAt.get(key) ?? -Infinity) < CLUSTER_DELAY_MS,
        );
        if (earlier !== undefined)
          return `${world.nameOf(event.machine)} orders a ${action.operation} of ${action.resource} on ${to} during its ${earlier.operation} on ${name}`;
      }
      return undefined;
    },
  };
}
