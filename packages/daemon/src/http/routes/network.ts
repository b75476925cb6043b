/**
 * The shell's routes for enabling and disabling the console and the monitoring port. `console-app.ts` defines what
 * those expose.
 */
import { ok } from '@systole/kernel';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';

export function networkHandlers({ network, node, sessions, record, signIn }: Backend) {
  function logged<T>({ caller: { user } }: CallerAccess, what: string, value: T): Outcome<T> {
    record('info', 'access.used', `${user}: ${what} on ${node.self}`, { user });
    return ok(value);
  }

  return {
    enableMetrics: async ({ body, access }) =>
      logged(access, 'enable the monitoring port', await network.enableMetrics(body)),
    disableMetrics: async ({ access }) => {
      await network.disableMetrics();
      return logged(access, 'disable the monitoring port', {});
    },
    enableConsole: async ({ body, access }) => logged(access, 'enable the console', await network.enableConsole(body)),
    disableConsole: async ({ access }) => {
      await network.disableConsole();
      return logged(access, 'disable the console', {});
    },
    endConsoleSessions: async ({ body, access }) => {
      const { user: caller } = access.caller;
      const whose = body.all === true ? {} : { user: body.user ?? caller };
      const what = `sign ${whose.user ?? 'everybody'} out of the console`;
      const refused = whose.user === caller ? undefined : access.refusal({ type: 'all', right: 'write', what });
      if (refused !== undefined) return refused;
      await sessions.revoke(whose);
      record('info', 'access.ended', `${caller}: ${what}`, { user: caller });
      const reached = await sessions.spread();
      const unreached = network.consoles().flatMap(({ name }) => (reached.includes(name) ? [] : [name]));
      return ok({ ...whose, unreached });
    },
    createConsoleLink: async ({ body: { look = false, forMs }, access: { caller } }) => {
      const access = await network.consoleAccess();
      const { user, isPrivileged } = caller;
      const opened = signIn.link({ user, isPrivileged, mayDo: !look, ...(forMs === undefined ? {} : { forMs }) });
      if (!opened.ok) return { ok: false, code: 'refused', message: opened.error };
      const { code, until } = opened.value;
      record('info', 'access.linked', `${user} created a sign-in link for the console`, { user });
      return ok({ ...access, url: `${access.url}/#in=${code}`, until });
    },
  } satisfies SomeHandlers;
}
