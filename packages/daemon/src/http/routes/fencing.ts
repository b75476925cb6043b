/** Fencing routes: requests, device queries and the history. */
import { type Cib, clusterOption } from '@systole/cib';
import { defined } from '@systole/kernel';
import {
  type ConfirmRequest,
  type DeviceRequest,
  type FenceRequest,
  routes,
  type TrustDeviceRequest,
} from '@systole/api';
import { fencingRows } from '@systole/status/fencing-rows';
import type { Backend } from '../request/backend.ts';
import { answerWith, type App, postRoute, readerRoute, refuse } from '../request/respond.ts';

/** A device that is allowed more time for fencing also gets it for a query. */
const deviceTimeoutMs = ({ configuration }: Cib): number =>
  Math.max(60_000, clusterOption(configuration, 'fencing-timeout'));

export function fencingRoutes(app: App, backend: Backend): void {
  const { node } = backend;
  postRoute<FenceRequest>(app, routes.fence, 'fence', ({ target, action = 'reboot' }, access) =>
    access.request({ type: 'fence', target, action, user: access.caller.user }),
  );
  postRoute<ConfirmRequest>(app, routes.confirmDown, 'confirm', ({ target }, access) =>
    access.request({ type: 'confirmDown', target, user: access.caller.user }),
  );
  postRoute<DeviceRequest>(
    app,
    routes.device,
    'device',
    ({ timeoutMs = deviceTimeoutMs(node.cib), ...request }, access) =>
      access.request({ type: 'askDevice', timeoutMs, ...request }),
  );
  postRoute<TrustDeviceRequest>(app, routes.trustDevice, 'trustDevice', (request, access) =>
    access.request({ type: 'trustDevice', ...request }),
  );
  app.get(routes.devices, async (context) => {
    const target = context.req.query('target') ?? '';
    const found = await context.var.access.request({ type: 'findDevices', target });
    if (!found.ok) return refuse(context, found);
    return context.json({ ...(found.value as object), ...(await backend.status.resilience.fencingOf(target)) });
  });
  readerRoute(app, routes.fencingHistory, 'read the fencing history', (context) =>
    context.json({ history: fencingRows(node) }),
  );
  app.post(`${routes.fencingHistory}/clean`, (context) => {
    const target = context.req.query('target');
    return answerWith(context, context.var.access.request({ type: 'cleanFencingHistory', ...defined({ target }) }));
  });
}
