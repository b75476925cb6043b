/** Services as text, for the status and `service list`. */
import type { ServiceRow } from '@systole/api';
import { countServices, healthyShare } from '@systole/api/service-rows';

/** `n1 (primary), n2, n3 (failed)`. */
export const describeInstances = ({ instances }: ServiceRow): string =>
  instances
    .map(({ node, state, role }) => {
      const notes = [...(role === 'primary' ? [role] : []), ...(state === 'healthy' ? [] : [state])];
      return notes.length === 0 ? node : `${node} (${notes.join(', ')})`;
    })
    .join(', ');

/** `2 of 3 healthy, 1 degraded`. */
export function describeCounts(services: readonly ServiceRow[]): string {
  const [healthy, expected] = healthyShare(services);
  const others = countServices(services).filter(([state]) => state !== 'healthy');
  return [
    ...(expected === 0 ? [] : [`${healthy} of ${expected} healthy`]),
    ...others.map(([state, count]) => `${count} ${state}`),
  ].join(', ');
}
