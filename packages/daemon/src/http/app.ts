/**
 * The daemon's HTTP API: error handling and caller identification. The handlers are in `routes/`. They make
 * no decisions: they pass the request to the node and return the result. All access to the CIB goes
 * through `request/caller-access.ts`, which enforces permissions.
 */
import { printable } from '@systole/kernel';
import type { Backend } from './request/backend.ts';
import { CallerAccess } from './request/caller-access.ts';
import { addRoutes, type Handlers } from './request/dispatch.ts';
import { type App, type Environment, newApp } from './request/respond.ts';
import { agentHandlers } from './routes/agents.ts';
import { cibHandlers } from './routes/cib.ts';
import { clusterHandlers } from './routes/cluster.ts';
import { fencingHandlers } from './routes/fencing.ts';
import { historyHandlers } from './routes/history.ts';
import { networkHandlers } from './routes/network.ts';
import { postgresqlHandlers } from './routes/postgresql.ts';
import { resilienceHandlers } from './routes/resilience.ts';
import { serviceDefinitionHandlers } from './routes/service-definitions.ts';
import { copiesHandlers } from './routes/copies.ts';
import { backupHandlers } from './routes/backups.ts';
import { jobHandlers } from './routes/jobs.ts';
import { servicePlanHandlers } from './routes/service-plans.ts';
import { serviceReloadHandlers } from './routes/service-reload.ts';
import { serviceVersionHandlers } from './routes/service-versions.ts';
import { procedureHandlers } from './routes/procedures.ts';
import { serviceHandlers } from './routes/services.ts';

export function createApp(backend: Backend): App {
  const app = newApp();
  app.use(async (context, next) => {
    const claimed = printable(context.req.header('x-systole-user') ?? '').slice(0, 64);
    const { incoming, caller } = (context.env as Partial<Environment['Bindings']> | undefined) ?? {};
    context.set('access', new CallerAccess(backend, caller ?? (await backend.identify(incoming, claimed))));
    await next();
  });
  addRoutes(app, {
    ...clusterHandlers(backend),
    ...cibHandlers(backend),
    ...fencingHandlers(backend),
    ...historyHandlers(backend),
    ...agentHandlers(backend),
    ...networkHandlers(backend),
    ...resilienceHandlers(backend),
    ...postgresqlHandlers(),
    ...jobHandlers(backend),
    ...backupHandlers(backend),
    ...copiesHandlers(backend),
    ...serviceReloadHandlers(),
    ...serviceVersionHandlers(backend),
    ...serviceHandlers,
    ...serviceDefinitionHandlers(backend),
    ...servicePlanHandlers(backend, app),
    ...procedureHandlers(backend),
  } satisfies Omit<Handlers, 'getHealth' | 'isResourceHere'>);
  return app;
}
