/** One HTTP request to a witness. Unlike `fetch`, it can use the last good address of the server while DNS is down. */
import { once } from 'node:events';
import { type Agent, type IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { lookUpKnownFirst } from '../names/known-addresses.ts';

export interface UnsignedRequest {
  readonly method: 'GET' | 'PUT';
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Returns the request's headers with the credentials added. */
export type Authorize = (url: URL, request: UnsignedRequest) => Readonly<Record<string, string>>;

interface WitnessRequest extends UnsignedRequest {
  readonly signal: AbortSignal;
  readonly agentFor: (url: URL) => Promise<Agent>;
  /** Not applied after a redirect to another origin. */
  readonly authorize: Authorize | undefined;
}

export interface WitnessResponse {
  readonly status: number;
  readonly etag: string | undefined;
  readonly body: string;
}

/** Maximum response size. A valid object has only a few hundred bytes. */
const bodyMax = 16_384;
const redirectsMax = 5;
const redirects: ReadonlySet<number> = new Set([301, 302, 307, 308]);

/** @throws if no response arrives before `signal` aborts. */
export async function requestWitness(url: URL, request: WitnessRequest, redirected = 0): Promise<WitnessResponse> {
  const { method, body, signal, authorize, agentFor } = request;
  const agent = await agentFor(url);
  const headers = authorize?.(url, request) ?? request.headers;
  const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const sent = send(url, { method, headers, signal, agent, lookup: lookUpKnownFirst }).end(body);
  // While a proxy tunnel is being opened, the request reports an abort only later, after `once` has stopped listening.
  sent.on('error', () => undefined);
  const [response] = (await once(sent, 'response', { signal })) as [IncomingMessage];
  sent.on('error', (error) => response.destroy(error));
  let text = '';
  for await (const part of response.setEncoding('utf8')) text = `${text}${String(part)}`.slice(0, bodyMax);
  const { statusCode: status = 0, headers: answered } = response;
  if (!redirects.has(status) || answered.location === undefined || redirected >= redirectsMax)
    return { status, etag: answered.etag, body: text };
  const next = new URL(answered.location, url);
  return requestWitness(
    next,
    { ...request, authorize: next.origin === url.origin ? authorize : undefined },
    redirected + 1,
  );
}
