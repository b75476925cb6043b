/** Serves the routes of `@systole/api`: validates the body, checks the declared permission, and calls the handler. */
import {
  type JsonRouteId,
  type ParametersOf,
  type RequestKind,
  requestLimits,
  type RequestOf,
  type ResponseOf,
  type Route,
  type RouteId,
  routes,
} from '@systole/api';
import { ok } from '@systole/kernel';
import { clusterUser } from '@systole/linux/system/accounts';
import type { NodeRequest } from '@systole/node';
import { parseBody, readBody } from './body.ts';
import { type CallerAccess, describeRequest } from './caller-access.ts';
import { type App, type AppContext, type Refusal, refuse } from './respond.ts';
import { JsonCounter } from './value-counters.ts';

export interface Call<Id extends RouteId> {
  readonly body: RequestOf<Id>;
  /** Not validated. */
  readonly query: { readonly [Name in keyof ParametersOf<Id>]?: string };
  readonly access: CallerAccess;
  readonly context: AppContext;
}

/** `json` is the value, if the handler has already serialized it. */
export type Outcome<T> = { readonly ok: true; readonly value: T; readonly json?: Buffer<ArrayBuffer> } | Refusal;

export type Handler<Id extends RouteId> = Id extends JsonRouteId
  ? | ((call: Call<Id>) => Outcome<ResponseOf<Id>> | Promise<Outcome<ResponseOf<Id>>>)
    /** Sends a request to the node, whose answer is the response. */
    | { readonly forward: (call: Call<Id>) => NodeRequest }
  : (call: Call<Id>) => Response | Promise<Response>;

export type Handlers = { readonly [Id in RouteId]: Handler<Id> };

/** The type of a file's handlers, for use with `satisfies`. `app.ts` checks that together they are complete. */
export type SomeHandlers = Partial<Handlers>;

type AnyHandler =
  | ((call: Call<RouteId>) => Outcome<unknown> | Response | Promise<Outcome<unknown> | Response>)
  | { readonly forward: (call: Call<RouteId>) => NodeRequest };

export function addRoutes(app: App, handlers: SomeHandlers): void {
  for (const [id, handler] of Object.entries(handlers)) addRoute<RouteId>(app, id as RouteId, handler);
}

/** The console serves some routes under a `path` of its own. */
export function addRoute<Id extends RouteId>(
  app: App,
  id: Id,
  handler: Handler<Id>,
  path: string = routes[id].path,
): void {
  const route: Route = routes[id];
  app.on(route.method, path.replaceAll(/\{(\w+)\}/gu, ':$1'), async (context) => {
    const outcome = await dispatch(route, handler, context);
    // Hono's server replaces the global `Response`, so `instanceof` is unreliable.
    if ('headers' in outcome) return outcome;
    if (!outcome.ok) return refuse(context, outcome);
    const { value, json } = outcome;
    return json === undefined
      ? context.json(value as object)
      : context.body(json, 200, { 'content-type': 'application/json' });
  });
}

async function dispatch(route: Route, handler: AnyHandler, context: AppContext): Promise<Outcome<unknown> | Response> {
  const { access } = context.var;
  const { summary, action = summary.charAt(0).toLowerCase() + summary.slice(1) } = route;
  const body = route.request === undefined ? ok(undefined) : await readJson(context, route.request.schema, route);
  if (!body.ok) {
    // Exit codes depend on this released order: a missing read permission, an invalid body, any other permission.
    const refused = route.permission === 'read' ? refusalOf(route, access, action) : undefined;
    return refused ?? body;
  }
  const call = { body: body.value, query: { ...context.req.query(), ...context.req.param() }, access, context };
  if (!('forward' in handler)) return refusalOf(route, access, action) ?? (await handler(call));
  const request = handler.forward(call);
  return refusalOf(route, access, describeRequest(request)) ?? (await access.request(request));
}

async function readJson(
  context: AppContext,
  kind: RequestKind,
  { limit = 'command' }: Route,
): Promise<Outcome<unknown>> {
  const body = await readBody(context, requestLimits[limit], new JsonCounter());
  if (!body.ok) return body;
  return (await context.var.access.refusalOfTrial(kind, body.value)) ?? parseBody(kind, body.value);
}

function refusalOf({ permission }: Route, access: CallerAccess, what: string): Refusal | undefined {
  if (permission === 'read' || permission === 'write') return access.refusal({ type: 'all', right: permission, what });
  if (permission !== 'root') return undefined;
  const { user, isPrivileged } = access.caller;
  // Exclude the cluster user: it bypasses ACLs, and Pacemaker's programs run as that user.
  return isPrivileged && user !== clusterUser
    ? undefined
    : { ok: false, code: 'permission', message: `only root may ${what}, not ${user}` };
}
