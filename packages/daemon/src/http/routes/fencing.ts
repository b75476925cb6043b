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
import { answerWith, type App, readers, refuse, withBody } from '../request/respond.ts';

/** A device that is allowed more time for fencing also gets it for a query. */
const deviceTimeoutMs = ({ configuration }: Cib): number =>
  Math.max(60_000, clusterOption(configuration, 'fencing-timeout'));

export function fencingRoutes(app: App, backend: Backend): void {
  const { node } = backend;
  app.post(routes.fence, (context) =>
    withBody<FenceRequest>(context, 'fence', ({ target, action = 'reboot' }, access) =>
      access.request({ type: 'fence', target, action, user: access.caller.user }),
    ),
  );
  app.post(routes.confirmDown, (context) =>
    withBody<ConfirmRequest>(context, 'confirm', ({ target }, access) =>
      access.request({ type: 'confirmDown', target, user: access.caller.user }),
    ),
  );
  app.post(routes.device, (context) =>
    withBody<DeviceRequest>(context, 'device', ({ timeoutMs = deviceTimeoutMs(node.cib), ...request }, access) =>
      access.request({ type: 'askDevice', timeoutMs, ...request }),
    ),
  );
  app.post(routes.trustDevice, (context) =>
    withBody<TrustDeviceRequest>(context, 'trustDevice', (request, access) =>
      access.request({ type: 'trustDevice', ...request }),
    ),
  );
  app.get(routes.devices, async (context) => {
    const target = context.req.query('target') ?? '';
    const found = await context.var.access.request({ type: 'findDevices', target });
    if (!found.ok) return refuse(context, found);
    return context.json({ ...(found.value as object), ...(await backend.status.resilience.fencingOf(target)) });
  });
  app.get(
    routes.fencingHistory,
    readers('read the fencing history', (context) => context.json({ history: fencingRows(node) })),
  );
  app.post(`${routes.fencingHistory}/clean`, (context) => {
    const target = context.req.query('target');
    return answerWith(context, context.var.access.request({ type: 'cleanFencingHistory', ...defined({ target }) }));
  });
}
