/**
 * Typed client for the daemon's HTTP API, with one method for each JSON route in `routes.ts`. The caller supplies the
 * transport (a Unix socket in the shell, `app.request` in tests), so this package does no I/O.
 */
import type { Change, Cib, Configuration, ServiceOrigin } from '@systole/cib';
import { type ErrorCode, SystoleError } from '@systole/kernel';
import type { ErrorBody } from './errors.ts';
import type { HistoryTopic } from './history.ts';
import type { Route } from './route.ts';
import {
  type JsonRouteId,
  type ParametersOf,
  type RequestOf,
  type ResponseOf,
  routes,
  type Versioned,
} from './routes.ts';
import type { EventRow, Gathered, StatusReport } from './status.ts';

export { routes } from './routes.ts';

export interface TransportRequest {
  readonly method: 'GET' | 'POST';
  /** The path, including the query string. */
  readonly path: string;
  /** The request body as JSON. */
  readonly body?: string;
  /** How long before the transport fails with `timedOut`. Default: 40 s. */
  readonly timeoutMs?: number;
}

export interface Transport {
  /** @throws SystoleError `unavailable` if no daemon is listening, `permission` if access to the socket is denied. */
  request(request: TransportRequest): Promise<{ readonly status: number; readonly body: string }>;
  /** Yields the lines of a streaming response until it ends or the caller stops reading. */
  lines(path: string, signal?: AbortSignal): AsyncIterable<string>;
}

/** The fields of the request body and the query parameters, in one object. */
type Input<Id extends JsonRouteId> = RequestOf<Id> & ParametersOf<Id> & object;

/** The input may be omitted if it has no required field. */
type RouteMethods = {
  readonly [Id in JsonRouteId]: (
    ...input: Record<string, never> extends Input<Id> ? [input?: Input<Id>] : [input: Input<Id>]
  ) => Promise<ResponseOf<Id>>;
};

/** The base class of `Client`. A class cannot declare members that come from a mapped type. */
const RouteClient = function (this: Record<string, unknown>, transport: Transport): void {
  for (const [id, route] of Object.entries<Route>(routes))
    if (route.response !== undefined) this[id] = (input = {}) => send(transport, route, input);
} as unknown as new (transport: Transport) => RouteMethods;

type ChangeOptions = Omit<Input<'changeConfiguration'>, 'change' | 'origin'>;

/**
 * The methods declared here are shorthands for the most frequent calls. If the daemon rejects a request, the method
 * throws a SystoleError with the daemon's code and message.
 */
export class Client extends RouteClient {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    super(transport);
    this.#transport = transport;
  }

  /** For code that names its route as data, such as the planner of services. */
  request(route: JsonRouteId, input: object): Promise<unknown> {
    return (this[route] as (given: object) => Promise<unknown>)(input);
  }

  status(): Promise<StatusReport> {
    return this.getStatus();
  }

  async cib(): Promise<Cib> {
    return (await this.getCib()).cib;
  }

  /** For the shell, which has predicted the effect on other services before it sends a change. */
  change(
    change: Change,
    { origin, ...options }: ChangeOptions & { readonly origin?: ServiceOrigin | undefined } = {},
  ): Promise<Versioned> {
    return this.changeConfiguration({ change, origin: origin && JSON.stringify(origin), stops: 'accept', ...options });
  }

  replace(
    configuration: Configuration,
    options: ChangeOptions & { readonly prune?: boolean } = {},
  ): Promise<Versioned> {
    return this.replaceConfiguration({ configuration, ...options });
  }

  /** Collects data from all members. `since` is in milliseconds since the Unix epoch. */
  gather(
    what: 'events' | 'files' | 'inputs' | 'likeness' | 'probes',
    since = 0,
    topic?: HistoryTopic,
  ): Promise<Gathered> {
    return this.queryMembers({ what, since, topic });
  }

  /** Fetches the policy engine's input for a transition from the node that stores it. */
  gatherInput(transition: string): Promise<Gathered> {
    return this.queryMembers({ what: 'input', transition });
  }

  /** Streams events as they occur. */
  async *eventStream(signal?: AbortSignal): AsyncGenerator<EventRow> {
    for await (const line of this.#transport.lines(routes.streamEvents.path, signal)) {
      if (line.startsWith('data:')) yield JSON.parse(line.slice('data:'.length)) as EventRow;
    }
  }
}

async function send(transport: Transport, route: Route, input: Readonly<Record<string, unknown>>): Promise<unknown> {
  const { method, parameters } = route;
  const isParameter = (name: string): boolean => parameters?.descriptions[name] !== undefined;
  const fields = Object.entries(input).filter(([, value]) => value !== undefined);
  const query = fields
    .filter(([name]) => isParameter(name))
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join('&');
  const timeoutMs = typeof route.timeoutMs === 'function' ? route.timeoutMs(input as never) : route.timeoutMs;
  const { status, body } = await transport.request({
    method,
    path: query === '' ? route.path : `${route.path}?${query}`,
    ...(method === 'GET'
      ? {}
      : { body: JSON.stringify(Object.fromEntries(fields.filter(([name]) => !isParameter(name)))) }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  });
  return status >= 200 && status < 300 ? (JSON.parse(body) as unknown) : thrown(status, body);
}

function thrown(status: number, body: string): never {
  let error: ErrorBody['error'] | undefined;
  try {
    error = (JSON.parse(body) as Partial<ErrorBody>).error;
  } catch {
    error = undefined;
  }
  if (error === undefined)
    throw new SystoleError('failed', `the daemon responded with status ${status}: ${body.slice(0, 200)}`);
  const code: ErrorCode = error.code;
  throw new SystoleError(code, error.message, error.details === undefined ? {} : { details: error.details });
}
