/** Routes for the analysis of which single failures the cluster would survive. */
import { type ResiliencePreviewRequest, routes } from '@systole/api';
import type { Backend } from '../request/backend.ts';
import { type App, readers, withJson } from '../request/respond.ts';

const permission = 'read the resilience analysis';

/** The console serves the analysis under a path of its own, which requires a session. */
export function resilienceRoutes(app: App, backend: Backend, path: string = routes.resilience): void {
  app.get(
    path,
    readers(permission, async (context) =>
      context.json(
        await backend.status.resilience.current(context.req.query('wait') === 'false' ? 'background' : 'wait'),
      ),
    ),
  );
}

export function resiliencePreviewRoutes(app: App, backend: Backend): void {
  app.post(
    routes.resiliencePreview,
    readers(permission, (context) =>
      withJson<ResiliencePreviewRequest>(context, 'resiliencePreview', async (request) =>
        context.json(await backend.status.resilience.preview(request)),
      ),
    ),
  );
}
