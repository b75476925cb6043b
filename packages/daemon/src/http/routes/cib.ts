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
import { type App, type AppContext, invalid, readers, refuse, withBody } from '../request/respond.ts';
import { configurationToRestore } from '../request/rollback.ts';

export function cibRoutes(app: App, backend: Backend): void {
  const { node } = backend;
  app.get(routes.cib, (context) => context.json({ cib: context.var.access.cib() }));
  app.get(
    routes.configurations,
    readers('read the history of changes', (context) =>
      context.json({
        configurations: node.controller.replica.state.records.map(({ inverse: _inverse, ...row }) => row),
      }),
    ),
  );
  app.get(routes.configurationAt, (context) => {
    const earlier = node.controller.replica.configurationAt(Number(context.req.query('epoch') ?? -1));
    return earlier.ok
      ? context.json({ configuration: context.var.access.earlier(earlier.value) })
      : refuse(context, { ok: false, code: 'notFound', message: earlier.error });
  });

  app.post(routes.change, (context) =>
    withBody<ChangeRequest>(context, 'change', ({ change, ifEpoch, command }, access) =>
      submit(context, access, change, defined({ ifEpoch, command })),
    ),
  );
  app.post(routes.replace, (context) =>
    withBody<ReplaceRequest>(context, 'replace', ({ configuration, ifEpoch, command }, access) =>
      submit(context, access, diff(node.cib, { ...node.cib, configuration }), defined({ ifEpoch, command })),
    ),
  );
  app.post(routes.undo, (context) =>
    withBody<UndoRequest>(context, 'undo', async ({ epoch }, access) => {
      const earlier = configurationToRestore({ node }, epoch);
      if (!earlier.ok) return { ok: false, code: 'notFound', message: earlier.error };
      return submit(context, access, diff(node.cib, { ...node.cib, configuration: earlier.value }), {
        command: `undo to ${epoch}`,
      });
    }),
  );
  app.post(routes.attributes, (context) =>
    withBody<AttributesRequest>(context, 'attributes', (request, access) =>
      access.request({ type: 'setAttributes', ...request }),
    ),
  );
  app.post(routes.cleanUp, (context) =>
    withBody<CleanUpRequest>(context, 'cleanUp', ({ isWhole = false, ...selection }, access) =>
      access.request({ type: 'cleanUp', isWhole, ...selection }),
    ),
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
