/**
 * The API that `systole-console` reaches on its own socket. It is a separate application, not a filter over the main
 * API, so even a compromised console process can reach only these routes.
 */
import type { Backend } from './request/backend.ts';
import { addRoutes } from './request/dispatch.ts';
import { type App, newApp } from './request/respond.ts';
import { monitoringHandlers } from './routes/monitoring.ts';
import { pageRoutes } from './routes/pages.ts';
import { type ConsoleFacts, draftPermissions, signInRoutes } from './routes/sign-in.ts';

export function createConsoleApp(backend: Backend, facts: ConsoleFacts): App {
  const app = newApp();
  addRoutes(app, monitoringHandlers(backend));
  // Must come first: it installs the session check for all other routes under /v1/console/.
  signInRoutes(app, backend, facts);
  pageRoutes(app, backend, draftPermissions(backend, facts));
  return app;
}
