/** The console's routes for planning and applying drafts. */
import { consoleRoutes, type DoRequest, type Draft } from '@systole/api';
import type { Backend } from '../request/backend.ts';
import { DraftActions, type DraftPermissions } from '../request/draft-actions.ts';
import { presentOf } from '../request/present.ts';
import { type App, type AppContext, refuse, withBody } from '../request/respond.ts';

/** `rightsOf` returns what the caller's session allows. */
export function draftRoutes(
  app: App,
  backend: Backend,
  permissionsOf: (context: AppContext) => DraftPermissions,
): void {
  const drafts = new DraftActions(backend);
  app.get(consoleRoutes.agents, async (context) => {
    if (permissionsOf(context).may !== 'configure') {
      const message = `configuration changes are disabled in the console on ${backend.node.self}: run systole console enable --may configure`;
      return refuse(context, { ok: false, code: 'refused', message });
    }
    const { cib, present } = presentOf(backend);
    const outcome = await backend.answers.ask(
      { type: 'agents', name: context.req.query('name') },
      cib,
      present,
      'systole ra info',
    );
    return outcome.ok ? context.json(outcome.value) : refuse(context, outcome);
  });
  app.post(consoleRoutes.plan, (context) =>
    withBody<Draft>(context, 'plan', (draft, access) => drafts.plan(draft, access, permissionsOf(context))),
  );
  app.post(consoleRoutes.do, (context) =>
    withBody<DoRequest>(context, 'do', (request, access) => drafts.do(request, access, permissionsOf(context))),
  );
}
