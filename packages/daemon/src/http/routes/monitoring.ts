/** Routes for monitoring and load balancers. `systole-console` checks the tokens before it forwards these requests. */
import { healthOf, simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { monitoringRoutes as paths } from '@systole/api';
import { resourceIds } from '@systole/status/configured-resources';
import { placeOf, readWantedRole } from '@systole/status/place';
import type { Backend } from '../request/backend.ts';
import type { App } from '../request/respond.ts';

export function monitoringRoutes(app: App, backend: Backend): void {
  app.get(paths.metrics, async (context) => {
    context.header('content-type', 'text/plain; version=0.0.4; charset=utf-8');
    return context.body(await backend.clusterMetrics());
  });
  app.get(paths.health, async (context) => {
    const [report, now] = [await backend.status.current(), backend.wall()];
    return context.text(`${simpleStatus(report, now)}\n`, healthOf(report, now) === 'CRITICAL' ? 503 : 200);
  });
  app.get(`${paths.here}/:resource`, async (context) => {
    const role = readWantedRole(context.req.query('role'));
    if (!role.ok) return context.text(`${role.error}\n`, 400);
    const resource = context.req.param('resource');
    const place = placeOf(
      await backend.status.placesOf(resource),
      resource,
      resourceIds(backend.node.cib.configuration.resources),
      role.value,
    );
    return context.text(`${place.text}\n`, place.status);
  });
}
