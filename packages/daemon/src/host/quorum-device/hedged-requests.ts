/**
 * Sends a second copy of a witness request that takes unusually long, and uses the first response. The request timeout
 * is longer than a new view waits for the vote, so one hung connection would otherwise cost the survivor its quorum.
 *
 * Writes are conditional, so at most one copy succeeds. If the other's rejection arrives first, the caller reads the
 * object again, as after any conflict.
 */
import type { HttpAnswer, HttpRequest } from '@systole/node';

/** Leaves time for the second copy within the 2 s that a new view waits for its first read. */
const minimumDelayMs = 750;

type Send = (request: HttpRequest) => Promise<HttpAnswer>;

/** `send` must never reject. */
export function withHedging(send: Send, now: () => number): Send {
  // The delay follows the server's latency. Otherwise, every write to a slow server would conflict with its own copy.
  const latencyMs = { get: 0, put: 0 };
  const timed: Send = async (request) => {
    const startedAt = now();
    const answer = await send(request);
    if (answer.type === 'read' || answer.type === 'written') latencyMs[request.type] = now() - startedAt;
    return answer;
  };
  return async (request) => {
    const overdue = Promise.withResolvers<undefined>();
    const delayMs = Math.max(minimumDelayMs, 2 * latencyMs[request.type]);
    const timer = setTimeout(() => overdue.resolve(undefined), delayMs).unref();
    const first = timed(request);
    const prompt = await Promise.race([first, overdue.promise]);
    clearTimeout(timer);
    if (prompt !== undefined) return prompt;
    const answer = await Promise.race([first, timed(request)]);
    return answer.type === 'failed' ? await first : answer;
  };
}
