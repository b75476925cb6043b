/** S125: a service whose working program refuses a planned stop returns to its clients without an operator. */
import type { Fault } from '../../plan/fault.ts';
import { type ClusterSettings, primitivesOf } from '../../plan/settings.ts';
import { type Law, servicesOnMembers } from '../shared/law.ts';

/** A promotion and a few starts, with a margin. */
const RESUMED_MS = 5000;

const planned: ReadonlySet<string> = new Set([
  'stop',
  'start',
  'parameter',
  'begin',
  'move',
  'clear',
  'cleanUp',
  'standby',
]);

export function refusedStopsKeepServing({ resources }: ClusterSettings): Law {
  const refusing = new Set<string>();
  const refusedAt = new Map<string, number>();
  let hasOtherFault = false;

  const note = (fault: Fault): void => {
    if (fault.kind === 'agent' && fault.fault.kind === 'refuses') refusing.add(fault.fault.resource);
    else if (fault.kind === 'operator' && planned.has(fault.command.type)) refusedAt.clear();
    else hasOtherFault = true;
  };

  const see: Law['see'] = (event, world) => {
    if (event.type === 'fault') note(event.fault);
    if (event.type === 'quiet') hasOtherFault = true;
    if (hasOtherFault) return undefined;
    if (event.type === 'operation' && event.operation === 'stop' && refusing.has(event.instance))
      refusedAt.set(event.instance, refusedAt.get(event.instance) ?? world.now);
    // The fault has ended.
    if (event.type === 'service' && event.after === 'stopping') refusedAt.delete(event.instance);
    for (const [id, at] of refusedAt) {
      const outer = resources.find((one) => primitivesOf([one]).includes(id));
      if (outer === undefined || world.now < at + RESUMED_MS) continue;
      const service = resources.filter((one) => [one.id, one.with, one.tie?.other].includes(outer.id));
      const running = servicesOnMembers(world);
      const missing = primitivesOf(service).find((name) => {
        const role = name === id && outer.kind === 'promotable' ? 'promoted' : 'started';
        return !running.some(({ instance, state }) => instance === name && state === role);
      });
      if (missing !== undefined) return `${id} has refused to stop, but ${missing} does not serve clients`;
    }
    return undefined;
  };
  return { id: 'S125', statement: 'a service that refuses a planned stop keeps serving', see };
}
