/** Routes for monitoring and load balancers. `systole-console` checks the tokens before it forwards these requests. */
import { healthOf, simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { resourceIds } from '@systole/status/configured-resources';
import { placeOf, readWantedRole } from '@systole/status/place';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

export const monitoringHandlers = (backend: Backend) =>
  ({
    getMetrics: async ({ context }) => {
      context.header('content-type', 'text/plain; version=0.0.4; charset=utf-8');
      return context.body(await backend.clusterMetrics());
    },
    getHealth: async ({ context }) => {
      const [report, now] = [await backend.status.current(), backend.wall()];
      return context.text(`${simpleStatus(report, now)}\n`, healthOf(report, now) === 'CRITICAL' ? 503 : 200);
    },
    isResourceHere: async ({ query, context }) => {
      const role = readWantedRole(query.role);
      if (!role.ok) return context.text(`${role.error}\n`, 400);
      const { resource = '' } = query;
      const place = placeOf(
        await backend.status.placesOf(resource),
        resource,
        resourceIds(backend.node.cib.configuration.resources),
        role.value,
      );
      return context.text(`${place.text}\n`, place.status);
    },
  }) satisfies SomeHandlers;
