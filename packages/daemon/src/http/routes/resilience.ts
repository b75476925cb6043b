/** Routes for the analysis of which single failures the cluster would survive. */
import { type ResiliencePreviewRequest, routes } from '@systole/api';
import { checkStandbys, problemsAhead } from '../request/standby-checks.ts';
import type { Backend } from '../request/backend.ts';
import { type App, readerRoute, readers, withJson } from '../request/respond.ts';

const permission = 'read the resilience analysis';

/** The console serves the analysis under a path of its own, which requires a session. */
export function resilienceRoutes(app: App, backend: Backend, path: string = routes.resilience): void {
  readerRoute(app, path, permission, async (context) => {
    const mode = context.req.query('wait') === 'false' ? 'background' : 'wait';
    if (mode === 'wait') await checkStandbys(backend);
    return context.json(await backend.status.resilience.current(mode));
  });
}

export function resiliencePreviewRoutes(app: App, backend: Backend): void {
  app.post(
    routes.resiliencePreview,
    readers(permission, (context) =>
      withJson<ResiliencePreviewRequest>(context, 'resiliencePreview', async (request) => {
        const standbyProblems = await problemsAhead(backend, request);
        const preview = await backend.status.resilience.preview(request);
        return context.json(standbyProblems.length === 0 ? preview : { ...preview, standbyProblems });
      }),
    ),
  );
}
