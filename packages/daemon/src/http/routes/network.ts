/**
 * The shell's routes for enabling and disabling the console and the monitoring port. `console-app.ts` defines what
 * those expose.
 */
import {
  type ConsoleLink,
  type ConsoleRequest,
  type RevokeSessionsRequest,
  type LinkRequest,
  type MetricsRequest,
  type SessionsRevoked,
  routes,
} from '@systole/api';
import type { Answer } from '@systole/crm';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import { type App, postRoute } from '../request/respond.ts';

export function networkRoutes(app: App, backend: Backend): void {
  const { network, node, sessions, record, signIn } = backend;

  /** Requires full write access, because these ports expose the whole cluster. */
  async function act(access: CallerAccess, what: string, done: () => Promise<unknown>): Promise<Answer> {
    const refused = access.refusal({ type: 'all', right: 'write', what });
    if (refused !== undefined) return refused;
    const value = (await done()) ?? {};
    record('info', 'access.used', `${access.caller.user}: ${what}`, { user: access.caller.user });
    return { ok: true, value };
  }

  postRoute<MetricsRequest>(app, routes.enableMetrics, 'enableMetrics', (request, access) =>
    act(access, `enable the monitoring port on ${node.self}`, () => network.enableMetrics(request)),
  );
  postRoute<object>(app, routes.disableMetrics, 'empty', (_request, access) =>
    act(access, `disable the monitoring port on ${node.self}`, () => network.disableMetrics()),
  );
  postRoute<ConsoleRequest>(app, routes.enableConsole, 'enableConsole', (request, access) =>
    act(access, `enable the console on ${node.self}`, () => network.enableConsole(request)),
  );
  postRoute<object>(app, routes.disableConsole, 'empty', (_request, access) =>
    act(access, `disable the console on ${node.self}`, () => network.disableConsole()),
  );
  postRoute<RevokeSessionsRequest>(app, routes.endPasses, 'endPasses', async (request, access) => {
    const { user: caller } = access.caller;
    const whose = request.all === true ? {} : { user: request.user ?? caller };
    const what = `sign ${whose.user ?? 'everybody'} out of the console`;
    const refused = whose.user === caller ? undefined : access.refusal({ type: 'all', right: 'write', what });
    if (refused !== undefined) return refused;
    await sessions.revoke(whose);
    record('info', 'access.ended', `${caller}: ${what}`, { user: caller });
    const reached = await sessions.spread();
    const unreached = network.consoles().flatMap(({ name }) => (reached.includes(name) ? [] : [name]));
    return { ok: true, value: { ...whose, unreached } satisfies SessionsRevoked };
  });
  // Open to every shell user, because the session gets that user's own permissions and no more.
  postRoute<LinkRequest>(app, routes.consoleLink, 'consoleLink', async ({ look = false, forMs }, { caller }) => {
    const access = await network.consoleAccess();
    const { user, isPrivileged } = caller;
    const opened = signIn.link({ user, isPrivileged, mayDo: !look, ...(forMs === undefined ? {} : { forMs }) });
    if (!opened.ok) return { ok: false, code: 'refused', message: opened.error };
    const { code, until } = opened.value;
    record('info', 'access.linked', `${user} created a sign-in link for the console`, { user });
    return { ok: true, value: { ...access, url: `${access.url}/#in=${code}`, until } satisfies ConsoleLink };
  });
}
