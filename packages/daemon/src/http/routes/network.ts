/** Opens this node to the network, and closes it: for the shell. What the network may ask then: `console-app.ts`. */
import {
  type ConsoleLink,
  type ConsoleRequest,
  type EndPassesRequest,
  type LinkRequest,
  type MetricsRequest,
  type PassesEnded,
  routes,
} from '@systole/api';
import type { Answer } from '@systole/crm';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import { type App, withBody } from '../request/respond.ts';

export function networkRoutes(app: App, backend: Backend): void {
  const { network, node, passes, record, signIn } = backend;

  /** Only who may do everything: what is opened here shows the whole cluster. */
  async function act(access: CallerAccess, what: string, done: () => Promise<unknown>): Promise<Answer> {
    const refused = access.refusal({ type: 'all', right: 'write', what });
    if (refused !== undefined) return refused;
    const value = await done();
    record('info', 'access.used', `${access.caller.user}: ${what}`, { user: access.caller.user });
    return { ok: true, value };
  }

  app.post(routes.enableMetrics, (context) =>
    withBody<MetricsRequest>(context, 'enableMetrics', (request, access) =>
      act(access, `open ${node.self} to monitoring`, () => network.enableMetrics(request)),
    ),
  );
  app.post(routes.disableMetrics, (context) =>
    withBody<object>(context, 'empty', (_request, access) =>
      act(access, `close ${node.self} to monitoring`, async () => {
        await network.disableMetrics();
        return {};
      }),
    ),
  );
  app.post(routes.enableConsole, (context) =>
    withBody<ConsoleRequest>(context, 'enableConsole', (request, access) =>
      act(access, `open ${node.self} to browsers`, () => network.enableConsole(request)),
    ),
  );
  app.post(routes.disableConsole, (context) =>
    withBody<object>(context, 'empty', (_request, access) =>
      act(access, `close ${node.self} to browsers`, async () => {
        await network.disableConsole();
        return {};
      }),
    ),
  );
  app.post(routes.endPasses, (context) =>
    withBody<EndPassesRequest>(context, 'endPasses', async (request, access) => {
      const { user: caller } = access.caller;
      const whose = request.all === true ? {} : { user: request.user ?? caller };
      const what = `sign ${whose.user ?? 'everybody'} out of the console`;
      const refused = whose.user === caller ? undefined : access.refusal({ type: 'all', right: 'write', what });
      if (refused !== undefined) return refused;
      await passes.revoke(whose);
      record('info', 'access.ended', `${caller}: ${what}`, { user: caller });
      const told = await passes.spread();
      const unreached = network.consoles().flatMap(({ name }) => (told.includes(name) ? [] : [name]));
      return { ok: true, value: { ...whose, unreached } satisfies PassesEnded };
    }),
  );
  // Everybody who may use the shell: the pass has his own rights, and no more.
  app.post(routes.consoleLink, (context) =>
    withBody<LinkRequest>(context, 'consoleLink', async ({ look = false, forMs }, { caller }) => {
      const access = await network.consoleAccess();
      const { user, isPrivileged } = caller;
      const opened = signIn.link({ user, isPrivileged, mayDo: !look, ...(forMs === undefined ? {} : { forMs }) });
      if (!opened.ok) return { ok: false, code: 'refused', message: opened.error };
      const { code, until } = opened.value;
      record('info', 'access.linked', `${user} made a link to the console`, { user });
      return { ok: true, value: { ...access, url: `${access.url}/#in=${code}`, until } satisfies ConsoleLink };
    }),
  );
}
