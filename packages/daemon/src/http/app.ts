/**
 * The daemon's HTTP API: size limits, error handling and caller identification. The routes are in `routes/`. They make
 * no decisions: they validate the request, pass it to the node and return the result. All access to the CIB goes
 * through `request/caller-access.ts`, which enforces permissions.
 */
import { bodyLimit } from 'hono/body-limit';
import { printable } from '@systole/kernel';
import type { Backend } from './request/backend.ts';
import { CallerAccess } from './request/caller-access.ts';
import { type App, type Environment, invalid, newApp, refuse } from './request/respond.ts';
import { agentRoutes } from './routes/agents.ts';
import { cibRoutes } from './routes/cib.ts';
import { clusterRoutes } from './routes/cluster.ts';
import { fencingRoutes } from './routes/fencing.ts';
import { historyRoutes } from './routes/history.ts';
import { networkRoutes } from './routes/network.ts';
import { resiliencePreviewRoutes, resilienceRoutes } from './routes/resilience.ts';
import { serviceRoutes } from './routes/services.ts';
import { takeoverRoutes } from './routes/takeover.ts';

/** Maximum request size. A configuration with several thousand resources has a few megabytes. */
const bodyBytesMax = 32 * 1024 * 1024;

export function createApp(backend: Backend): App {
  const app = newApp();
  app.use(
    bodyLimit({
      maxSize: bodyBytesMax,
      onError: (context) => refuse(context, invalid(`the request exceeds the limit of ${bodyBytesMax} bytes`)),
    }),
  );
  app.use(async (context, next) => {
    const claimed = printable(context.req.header('x-systole-user') ?? '').slice(0, 64);
    const { incoming } = (context.env as Partial<Environment['Bindings']> | undefined) ?? {};
    context.set('access', new CallerAccess(backend, await backend.identify(incoming, claimed)));
    await next();
  });
  for (const addRoutes of [
    clusterRoutes,
    cibRoutes,
    fencingRoutes,
    historyRoutes,
    agentRoutes,
    takeoverRoutes,
    serviceRoutes,
    networkRoutes,
    resilienceRoutes,
    resiliencePreviewRoutes,
  ])
    addRoutes(app, backend);
  return app;
}
