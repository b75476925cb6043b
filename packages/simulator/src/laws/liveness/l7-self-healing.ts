/**
 * L7: when the faults of a self-healing service end, it returns without an operator.
 * S71: once all services have been back for a while, nothing stops again, in particular not when failures are forgotten.
 * S72: a failing health check does not cause endless restarts.
 */
import { resourceIdOf } from '@systole/cib';
import { primitivesOf } from '../../plan/settings.ts';
import { type Law, servicesOnMembers, type TrueWorld } from '../shared/law.ts';

/** The longest backoff, plus the time for nodes to boot and for hung operations to time out. */
const RETURN_MAX_MS = 90_000;
/** How long a run must be observed after its faults to include the forgetting of failures. */
export const HEALING_MS = RETURN_MAX_MS + 310_000;

function missingServices(world: TrueWorld): readonly string[] {
  const running = servicesOnMembers(world);
  return world.settings.resources.flatMap((resource) => {
    const wanted = resource.kind === 'promotable' ? 'promoted' : 'started';
    return primitivesOf([resource]).filter(
      (name) => !running.some((one) => resourceIdOf(one.instance) === name && one.state === wanted && !one.isFailed),
    );
  });
}

/** Between two faults, a service that has a health check loses its last copy at most once more than there are nodes. */
function limitedRestarts(): Law {
  const losses = new Map<string, number>();
  /** What failed starts have left behind. Those are retried without limit, and never were a copy of the service. */
  const remains = new Set<string>();
  return {
    id: 'S72',
    statement: 'a failing health check does not cause endless restarts',
    see: (event, world) => {
      if (event.type === 'fault' || event.type === 'quiet' || event.type === 'daemonStarted') losses.clear();
      if (event.type !== 'service') return undefined;
      const key = `${event.machine} ${event.identity}`;
      if (event.before === 'starting' && event.after === 'started' && event.why !== 'started') remains.add(key);
      // A service that crashes is restarted without limit, so only the cluster's own stops count.
      if (event.after !== 'stopped' || remains.delete(key) || event.before !== 'stopping') return undefined;
      const { resources, nodes } = world.settings;
      const { resource } = event;
      const isChecked = resources.some((one) => one.warmUpMs !== undefined && primitivesOf([one]).at(-1) === resource);
      if (!isChecked || servicesOnMembers(world).some(({ instance }) => resourceIdOf(instance) === resource))
        return undefined;
      const count = (losses.get(resource) ?? 0) + 1;
      losses.set(resource, count);
      return count > nodes + 1 ? `${resource} was stopped ${count} times without a new fault` : undefined;
    },
  };
}

export function selfHealingLaws(): readonly Law[] {
  let quietAt = Infinity;
  let hasReturned = false;
  return [
    limitedRestarts(),
    {
      id: 'L7',
      statement: 'a self-healing service returns when its faults end',
      see: (event, world) => {
        if (event.type === 'quiet') quietAt = world.now;
        if (hasReturned || world.now < quietAt + RETURN_MAX_MS) return undefined;
        const missing = missingServices(world);
        hasReturned = missing.length === 0;
        return hasReturned
          ? undefined
          : `${RETURN_MAX_MS / 1000} s after the last fault, still down: ${missing.join(', ')}`;
      },
    },
    {
      id: 'S71',
      statement: 'self-healing interrupts no service that has recovered',
      see: (event, world) => {
        if (!hasReturned || world.now > quietAt + HEALING_MS || event.type !== 'service') return undefined;
        const isInterrupted = event.after === 'stopping' || event.after === 'demoting';
        return isInterrupted
          ? `${event.instance} is ${event.after} on ${world.nameOf(event.machine)} without a fault`
          : undefined;
      },
    },
  ];
}
