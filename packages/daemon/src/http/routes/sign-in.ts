/** Sign-in, sign-out and handover, and the middleware that authenticates every other console route. */
import {
  type ConsoleCeiling,
  consoleRoutes,
  type Hello,
  type KnownHello,
  type SignInRequest,
  type SignOutRequest,
} from '@systole/api';
import { fail, ok, type Result } from '@systole/kernel';
import type { SessionToken } from '../sessions/session-token.ts';
import type { DraftPermissions } from '../request/draft-actions.ts';
import type { Backend } from '../request/backend.ts';
import { CallerAccess } from '../request/caller-access.ts';
import { type App, type AppContext, refuse, withJson } from '../request/respond.ts';
import { heartbeatMs } from '../request/status-stream.ts';

export interface ConsoleFacts {
  /** The groups of a user; undefined if the user does not exist on this node. */
  readonly groupsOf: (user: string, isFresh: boolean) => Promise<readonly string[] | undefined>;
  /** `api.group`: only its members may use the cluster, apart from root and the cluster's own user. */
  readonly group: string | undefined;
  readonly release: string;
  readonly acceptsPasswords: () => Promise<boolean>;
  readonly may: () => ConsoleCeiling;
}

/** Set by `systole-console`: the session cookie, the page token and the client's address. */
const headers = { token: 'x-systole-pass', page: 'x-systole-page', from: 'x-systole-from' } as const;

const needsSession = (context: AppContext, message: string): Response =>
  refuse(context, { ok: false, code: 'signIn', message, details: { need: 'pass' } });

export function signInRoutes(app: App, backend: Backend, facts: ConsoleFacts): void {
  const { signIn } = backend;
  const tokenOf = (context: AppContext) =>
    signIn.check(context.req.header(headers.token) ?? '', context.req.header(headers.page) ?? '');

  app.get(consoleRoutes.hello, async (context) => {
    const answer: Hello = { signIn: (await facts.acceptsPasswords()) ? ['password', 'link'] : ['link'] };
    const token = await tokenOf(context);
    return context.json(token.ok ? { ...answer, known: await known(token.value) } : answer);
  });
  app.post(consoleRoutes.signIn, (context) =>
    withJson<SignInRequest>(context, 'signIn', async (request) => {
      const from = context.req.header(headers.from) ?? 'nowhere';
      const way = 'code' in request ? 'link' : 'pass' in request ? 'handover' : 'password';
      const given = await signIn.signIn(request, from);
      if (!given.ok) {
        backend.record('warn', 'access.refused', `sign-in from ${from} failed: ${given.error}`, {
          from,
          way,
        });
        return needsSession(context, given.error);
      }
      const { sealed, signedIn } = given.value;
      const { user } = signedIn;
      backend.record('info', 'access.signedIn', `${user} signed in from ${from}, by ${way}`, { user, from, way });
      context.header(headers.token, sealed);
      return context.json(signedIn);
    }),
  );

  // All routes after this point require a session.
  app.use('/v1/console/*', async (context, next) => {
    const token = await tokenOf(context);
    if (!token.ok) return needsSession(context, token.error);
    const { user, isPrivileged } = token.value;
    const groups = await currentGroups(token.value, context.req.path === consoleRoutes.do);
    if (!groups.ok) {
      backend.record('warn', 'access.refused', groups.error, { user });
      return refuse(context, { ok: false, code: 'permission', message: groups.error });
    }
    context.set('hasSamePermissions', watchGroups(token.value, groups.value));
    context.set('access', new CallerAccess(backend, { user, groups: groups.value, isPrivileged }, token.value.mayDo));
    context.set('token', token.value);
    await next();
    const isDone = context.req.path === consoleRoutes.do && context.res.ok;
    const prolonged = isDone ? await signIn.prolonged(token.value) : undefined;
    if (prolonged !== undefined) context.header(headers.token, prolonged);
    return undefined;
  });
  app.post(consoleRoutes.signOut, (context) =>
    withJson<SignOutRequest>(context, 'signOut', async ({ everywhere = false }) => {
      if (context.var.token === undefined) return needsSession(context, 'not signed in');
      const { user, id, session = id, until, after, mayDo } = context.var.token;
      // A read-only link bears the name of its issuer, but is used by somebody else.
      if (everywhere && !mayDo) {
        const message = 'a read-only session can end only itself; sign in, or run on a node: systole console end';
        return refuse(context, { ok: false, code: 'permission', message });
      }
      await backend.sessions.revoke(everywhere ? { user } : { user, session: { id: session, until } }, after);
      const from = context.req.header(headers.from) ?? 'nowhere';
      const text = `${user} signed out${everywhere ? ' everywhere,' : ''} from ${from}`;
      backend.record('info', 'access.signedOut', text, { user, from, everywhere });
      context.header(headers.token, '');
      return context.json({});
    }),
  );
  app.post(consoleRoutes.handover, async (context) => {
    const { token } = context.var;
    return context.json(token === undefined ? {} : await signIn.handover(token));
  });

  /** The session token says who the user is. What they may do is looked up for each request. */
  async function currentGroups(
    { user, isPrivileged }: SessionToken,
    isFresh: boolean,
  ): Promise<Result<readonly string[], string>> {
    if (isPrivileged) return ok([]);
    const { self } = backend.node;
    const groups = await facts.groupsOf(user, isFresh);
    if (groups === undefined) return fail(`the user ${user} does not exist on ${self}; create the account there too`);
    if (facts.group !== undefined && groups.includes(facts.group)) return ok(groups);
    return fail(`${user} may not use this cluster: not a member of the group that api.group names on ${self}`);
  }

  /** For a stream, which cannot wait for a lookup: each call starts one, and answers with the result of the last. */
  function watchGroups(token: SessionToken, groups: readonly string[]): () => boolean {
    let isSame = true;
    let isAsking = false;
    return () => {
      if (!isAsking && isSame && !token.isPrivileged) {
        isAsking = true;
        currentGroups(token, false).then(
          (now) => {
            isSame = now.ok && now.value.join() === groups.join();
            isAsking = false;
          },
          () => (isSame = false),
        );
      }
      return isSame;
    };
  }

  async function known(token: SessionToken): Promise<KnownHello> {
    const { user, isPrivileged } = token;
    const groups = await currentGroups(token, false);
    const access = groups.ok ? new CallerAccess(backend, { user, groups: groups.value, isPrivileged }) : undefined;
    const end = signIn.doUntil(token);
    const may = facts.may();
    return {
      cluster: backend.cluster,
      node: backend.node.self,
      release: facts.release,
      user,
      may: access?.writesAnything === false ? 'look' : may,
      ...(token.mayDo ? {} : { isReadOnly: true }),
      ...(access?.writesAll === true ? {} : { isRestricted: true }),
      mayDo: end !== undefined && may !== 'look',
      ...(end === undefined ? {} : { doUntil: end }),
      nodes: backend.network.consoles(),
      heartbeatMs,
    };
  }
}

/** The changes that the caller's session allows. */
export const draftPermissions =
  ({ signIn }: Backend, { may }: ConsoleFacts) =>
  ({ var: { token } }: AppContext): DraftPermissions => {
    if (token !== undefined && signIn.doUntil(token) !== undefined) return { may: may() };
    const why = token?.mayDo === true ? 'too much time has passed since you signed in' : 'this session is read-only';
    const refusal: DraftPermissions['refusal'] = {
      ok: false,
      code: 'signIn',
      message: `${why}; sign in again to make changes`,
      details: { need: 'proof' },
    };
    return { may: may(), refusal, isReadOnly: token?.mayDo !== true };
  };
