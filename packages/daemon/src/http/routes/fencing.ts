/** Fencing routes: requests, device queries and the history. */
import { type Cib, clusterOption } from '@systole/cib';
import { defined, ok } from '@systole/kernel';
import { fencingRows } from '@systole/status/fencing-rows';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

/** A device that is allowed more time for fencing also gets it for a query. */
const deviceTimeoutMs = ({ configuration }: Cib): number =>
  Math.max(60_000, clusterOption(configuration, 'fencing-timeout'));

export const fencingHandlers = (backend: Backend) =>
  ({
    fence: { forward: ({ body, access }) => ({ type: 'fence', action: 'reboot', ...body, user: access.caller.user }) },
    confirmDown: { forward: ({ body, access }) => ({ type: 'confirmDown', ...body, user: access.caller.user }) },
    queryDevice: {
      forward: ({ body }) => ({ type: 'askDevice', timeoutMs: deviceTimeoutMs(backend.node.cib), ...body }),
    },
    trustDevice: { forward: ({ body }) => ({ type: 'trustDevice', ...body }) },
    listDevices: async ({ query: { target = '' }, access }) => {
      const found = await access.request({ type: 'findDevices', target });
      if (!found.ok) return found;
      return ok({
        target,
        ...(found.value as { readonly devices: readonly string[] }),
        ...(await backend.status.resilience.fencingOf(target)),
      });
    },
    getFencingHistory: () => ok({ history: fencingRows(backend.node) }),
    clearFencingHistory: {
      forward: ({ query: { target } }) => ({ type: 'cleanFencingHistory', ...defined({ target }) }),
    },
  }) satisfies SomeHandlers;
