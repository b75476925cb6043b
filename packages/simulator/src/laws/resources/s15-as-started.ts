/** S15: every operation on a running service gets the agent and parameters that the service was started with. */
import { described, isSameService, type Service } from '../../world/services/services.ts';
import type { Law } from '../shared/law.ts';

/** Operations that receive the new parameters. */
const givesNew: ReadonlySet<string> = new Set(['start', 'reload-agent', 'validate-all']);

export const asStarted = (): Law => ({
  id: 'S15',
  statement: 'every operation on a running service gets the agent and parameters that it was started with',
  see: (event, world) => {
    if (event.type !== 'operation' || givesNew.has(event.operation)) return undefined;
    const running = world.running(event.machine).filter(({ instance }) => instance === event.instance);
    const isMeant = (service: Service): boolean =>
      isSameService(service, event) && service.parameters.value === event.parameters.value;
    if (running.length === 0 || running.some(isMeant)) return undefined;
    return `${world.nameOf(event.machine)} begins ${event.operation} of ${described(event)}, but the running service is ${running.map(described).join(' and ')}`;
  },
});
