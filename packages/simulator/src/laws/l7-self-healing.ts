/**
 * L7: when the faults of a self-healing service end, it returns without an operator.
 * S71: once all services have been back for a while, nothing stops again, in particular not when failures are forgotten.
 */
import { resourceIdOf } from '@systole/cib';
import { primitivesOf } from '../plan/settings.ts';
import { type Law, servicesOnMembers, type TrueWorld } from './law.ts';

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

export function selfHealingLaws(): readonly Law[] {
  let quietAt = Infinity;
  let hasReturned = false;
  return [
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
