/**
 * Reads request bodies so that none can block the main thread, which also feeds the watchdog. A body is measured as it arrives, and
 * refused if it exceeds the limit of its route. A large one is parsed here only after a trial in the query process.
 */
import { parseRequest, requestDepthMax, type RequestKind, type RequestLimit } from '@systole/api';
import type { Answer } from '@systole/crm';
import { formatBytes, ok, type Result } from '@systole/kernel';
import type { Context } from 'hono';
import type { Trial } from '../../host/answers/request-trial.ts';
import type { Backend } from './backend.ts';
import type { Counter } from './value-counters.ts';

/** A body up to this size needs no trial. */
export const untriedMax: RequestLimit = { bytes: 256 * 1024, values: 4000 };

/** The CPU time of a trial. The main thread repeats that work about twice without a break, and a watchdog usually waits 5 s. */
export const trialMsMax = 1000;

export interface Body {
  readonly bytes: Uint8Array;
  readonly values: number;
}

type Refusal = Extract<Answer, { ok: false }>;

const invalid = (message: string): Refusal => ({ ok: false, code: 'invalid', message });

export async function readBody(
  { req }: Pick<Context, 'req'>,
  limit: RequestLimit,
  counter: Counter,
): Promise<Read<Body>> {
  const exceeds = (what: string): Refusal => invalid(`the request exceeds the limit of ${what} for ${req.path}`);
  if (Number(req.header('content-length')) > limit.bytes) return exceeds(formatBytes(limit.bytes));
  const parts: Uint8Array[] = [];
  let [bytes, refusal]: [number, Refusal?] = [0];
  // Cancelling the stream would close the connection before the client has the response.
  for await (const part of (req.raw.body as ReadableStream<Uint8Array> | null)?.values({ preventCancel: true }) ?? []) {
    if ((bytes += part.length) > limit.bytes) return exceeds(formatBytes(limit.bytes));
    if (refusal !== undefined) continue;
    parts.push(part);
    counter.add(part);
    if (counter.values > limit.values) refusal = exceeds(`${limit.values} values`);
    else if (counter.depth > requestDepthMax) refusal = exceeds(`${requestDepthMax} nested levels`);
  }
  return refusal ?? ok({ bytes: Buffer.concat(parts), values: counter.values });
}

type Read<T> = Extract<Result<T, never>, { ok: true }> | Refusal;

/** Returns undefined if the main thread may process the body. */
export async function refusalOfTrial(
  { answers, node, wall, timeZone }: Backend,
  kind: Trial['kind'],
  { bytes, values }: Body,
): Promise<Refusal | undefined> {
  if (bytes.length <= untriedMax.bytes && values <= untriedMax.values) return undefined;
  const outcome = await answers.tryRequest({ kind, bytes, self: node.self, now: wall(), timeZone }, node.cib);
  if (!outcome.ok && outcome.code !== 'timedOut') return outcome;
  if (outcome.ok && outcome.value.problem !== undefined) return invalid(outcome.value.problem);
  if (outcome.ok && outcome.value.cpuMs <= trialMsMax) return undefined;
  return invalid(
    `the request would block the daemon for more than ${trialMsMax / 1000} s, so nothing was changed; split it into smaller changes`,
  );
}

export function parseBody<T>(kind: RequestKind, { bytes }: Body): Read<T> {
  const request = parseRequest<T>(kind, bytes);
  return request.ok ? request : invalid(request.error);
}
