/**
 * Helpers shared by all routes: the caller's context, parsing and validating bodies, and turning the node's answers
 * into responses.
 */
import type { IncomingMessage } from 'node:http';
import { type ErrorBody, type RequestKind, statusOfCode } from '@systole/api';
import type { Answer } from '@systole/crm';
import { SystoleError } from '@systole/kernel';
import { type Context, Hono } from 'hono';
import type { SessionToken } from '../sessions/session-token.ts';
import type { Caller } from './backend.ts';
import { parseBody, readBody, untriedMax } from './body.ts';
import type { CallerAccess } from './caller-access.ts';
import { JsonCounter } from './value-counters.ts';

export type Environment = {
  /** The HTTP server supplies `incoming`, and only the daemon's own client supplies `caller`. */
  Bindings: { readonly incoming?: IncomingMessage; readonly caller?: Caller };
  Variables: {
    readonly access: CallerAccess;
    /** The session token of a console user. */
    readonly token?: SessionToken;
    /** False once that user's groups have changed: an open stream then ends, and the page reconnects. */
    readonly hasSamePermissions?: () => boolean;
  };
};

export type App = Hono<Environment>;
export type AppContext = Context<Environment>;
export type Refusal = Extract<Answer, { ok: false }>;

/** Restricts a route to callers with full read access, for data that cannot be filtered. */
const readers =
  (what: string, answer: (context: AppContext) => Response | Promise<Response>) =>
  (context: AppContext): Response | Promise<Response> => {
    const refused = context.var.access.refusalToReadAll(what);
    return refused === undefined ? answer(context) : refuse(context, refused);
  };

/** Adds a GET route of the console that is restricted by `readers`. */
export function readerRoute(app: App, path: string, ...handler: Parameters<typeof readers>): void {
  app.get(path, readers(...handler));
}

/** Adds a POST route of the console that validates a request body of the given kind, and responds with the result of `act`. */
export function postRoute<T>(
  app: App,
  path: string,
  kind: RequestKind,
  act: (request: T, access: CallerAccess, context: AppContext) => Promise<Answer>,
): void {
  app.post(path, (context) =>
    withJson<T>(context, kind, (request) => answerWith(context, act(request, context.var.access, context))),
  );
}

/** Validates a request body of the console, for handlers that build their own response. None is large enough to need a trial. */
export async function withJson<T>(
  context: AppContext,
  kind: RequestKind,
  respond: (request: T) => Response | Promise<Response>,
): Promise<Response> {
  const body = await readBody(context, untriedMax, new JsonCounter());
  const checked = body.ok ? parseBody<T>(kind, body.value) : body;
  return checked.ok ? await respond(checked.value) : refuse(context, checked);
}

async function answerWith(context: AppContext, answered: Promise<Answer>): Promise<Response> {
  const answer = await answered;
  return answer.ok ? context.json(answer.value as object) : refuse(context, answer);
}

export function refuse(context: AppContext, { code, message, details }: Refusal): Response {
  const body: ErrorBody = { error: { code, message, ...(details === undefined ? {} : { details }) } };
  return context.json(body, statusOfCode[code]);
}

/** Converts an exception to an error response. Anything but a SystoleError is an internal error. */
export const refuseError = (error: Error, context: AppContext): Response =>
  refuse(
    context,
    error instanceof SystoleError
      ? { ok: false, code: error.code, message: error.message, details: error.details }
      : { ok: false, code: 'failed', message: error.message },
  );

export const invalid = (message: string): Refusal => ({ ok: false, code: 'invalid', message });

/** An application without routes, which reports errors and unknown paths in the API's format. */
export function newApp(): App {
  const app: App = new Hono<Environment>();
  app.onError(refuseError);
  app.notFound((context) =>
    refuse(context, { ok: false, code: 'notFound', message: `unknown path ${context.req.path}` }),
  );
  return app;
}
