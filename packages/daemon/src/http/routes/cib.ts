/** Routes that read and change the CIB and read earlier configurations. */
import {
  type AttributesRequest,
  type ChangeRequest,
  type CleanUpRequest,
  type ReplaceRequest,
  routes,
  type UndoRequest,
} from '@systole/api';
import { defined } from '@systole/kernel';
import { type Change, diff } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import { type App, type AppContext, invalid, postRoute, readerRoute, refuse } from '../request/respond.ts';
import { configurationToRestore } from '../request/rollback.ts';

export function cibRoutes(app: App, backend: Backend): void {
  const { node } = backend;
  app.get(routes.cib, (context) => context.json({ cib: context.var.access.cib() }));
  readerRoute(app, routes.configurations, 'read the history of changes', (context) =>
    context.json({
      configurations: node.controller.replica.state.records.map(({ inverse: _inverse, ...row }) => row),
    }),
  );
  app.get(routes.configurationAt, (context) => {
    const earlier = node.controller.replica.configurationAt(Number(context.req.query('epoch') ?? -1));
    return earlier.ok
      ? context.json({ configuration: context.var.access.earlier(earlier.value) })
      : refuse(context, { ok: false, code: 'notFound', message: earlier.error });
  });

  postRoute<ChangeRequest>(app, routes.change, 'change', ({ change, ifEpoch, command }, access, context) =>
    submit(context, access, change, defined({ ifEpoch, command })),
  );
  postRoute<ReplaceRequest>(app, routes.replace, 'replace', ({ configuration, ifEpoch, command }, access, context) =>
    submit(context, access, diff(node.cib, { ...node.cib, configuration }), defined({ ifEpoch, command })),
  );
  postRoute<UndoRequest>(app, routes.undo, 'undo', async ({ epoch }, access, context) => {
    const earlier = configurationToRestore({ node }, epoch);
    if (!earlier.ok) return { ok: false, code: 'notFound', message: earlier.error };
    return submit(context, access, diff(node.cib, { ...node.cib, configuration: earlier.value }), {
      command: `undo to ${epoch}`,
    });
  });
  postRoute<AttributesRequest>(app, routes.attributes, 'attributes', (request, access) =>
    access.request({ type: 'setAttributes', ...request }),
  );
  postRoute<CleanUpRequest>(app, routes.cleanUp, 'cleanUp', ({ isWhole = false, ...selection }, access) =>
    access.request({ type: 'cleanUp', isWhole, ...selection }),
  );
}

/** The node passes the change through admission control. */
async function submit(
  context: AppContext,
  access: CallerAccess,
  change: Change,
  options: Pick<ChangeRequest, 'ifEpoch' | 'command'>,
): Promise<Answer> {
  const override = context.req.query('override');
  if (override !== undefined && override !== 'force' && override !== 'import')
    return invalid(`override must be force or import, not "${override}"`);
  return await access.request({
    type: 'change',
    change,
    user: access.caller.user,
    ...options,
    ...(override === undefined ? {} : { override }),
  });
}
