/** The endpoints for Prometheus, uptime monitors and load balancers. They have their own port and their own token. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { type ConsoleSettings, type OpenToAll, routes } from '@systole/api';
import { type Context, Hono } from 'hono';
import type { DaemonClient, DaemonAnswer } from './daemon.ts';

/** These are forwarded to the daemon under the same paths. */
const paths = {
  metrics: routes.getMetrics.path,
  health: routes.getHealth.path,
  here: routes.isResourceHere.path.replace('/{resource}', ''),
};

interface Sources {
  readonly settings: () => ConsoleSettings;
  readonly ask: DaemonClient;
  /** Metrics of this process. */
  readonly own: () => string;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

/**
 * How long the last `/here` response stays valid while the daemon is down. Services keep running during a daemon
 * restart, and load balancers must not consider them failed. If the daemon stays down for longer, the other nodes fence
 * this one.
 */
const lastAnswerMs = 60_000;
/** Limits the cached responses, because clients can also request names that do not exist. */
const lastAnswersMax = 1000;

export function monitoringApp({ settings, ask, own, now }: Sources): Hono {
  const app = new Hono();
  const lastAnswers = new Map<string, { readonly answer: DaemonAnswer; readonly at: number }>();
  const isDown = (): string =>
    `the daemon on ${settings().node} is not responding; start it with systole cluster start`;

  app.use(async (context, next) => {
    const { open = [], tokens = [] } = settings().metrics ?? {};
    const [, first = ''] = context.req.path.split('/');
    if (open.includes(first as OpenToAll) || hasToken(context, tokens)) return await next();
    context.header('www-authenticate', 'Basic realm="systole", charset="UTF-8"');
    return context.text(
      'authentication required: send the token from "systole metrics enable" as "Authorization: Bearer TOKEN" or as the password\n',
      401,
    );
  });
  app.get('/', (context) => {
    const { node, cluster } = settings();
    return context.text(`${node} of cluster ${cluster}: ${paths.metrics}, ${paths.health}, ${paths.here}/RESOURCE\n`);
  });
  app.get(paths.metrics, async (context) => {
    const answer = await ask(paths.metrics).catch(() => undefined);
    if (answer === undefined) return context.text(`${isDown()}\n`, 503);
    return send(context, {
      ...answer,
      body: `${answer.body}\n${own()}`,
    });
  });
  app.get(paths.health, async (context) => {
    const answer = await ask(paths.health).catch(() => undefined);
    return answer === undefined ? context.text(`CRITICAL: ${isDown()}\n`, 503) : send(context, answer);
  });
  app.get(`${paths.here}/:resource`, async (context) => {
    const { pathname, search } = new URL(context.req.url);
    const path = `${pathname}${search}`;
    const answer = await ask(path).catch(() => undefined);
    if (answer !== undefined) {
      lastAnswers.delete(path);
      lastAnswers.set(path, { answer, at: now() });
      const [oldest] = lastAnswers.keys();
      if (lastAnswers.size > lastAnswersMax && oldest !== undefined) lastAnswers.delete(oldest);
      return send(context, answer);
    }
    const last = lastAnswers.get(path);
    return last === undefined || now() - last.at > lastAnswerMs
      ? context.text(`${isDown()}\n`, 503)
      : send(context, last.answer);
  });
  app.notFound((context) =>
    context.text(`not found; the endpoints are ${Object.values(paths).join(', ')}/RESOURCE\n`, 404),
  );
  return app;
}

const send = (context: Context, { status, type, body }: DaemonAnswer): Response =>
  context.body(body, status as 200, { 'content-type': type });

/**
 * Clients without support for bearer tokens may send the token as the basic authentication password, with any user
 * name.
 */
function hasToken(context: Context, digests: readonly string[]): boolean {
  const [, scheme = '', value = ''] = /^(\w+) +(\S+)$/.exec(context.req.header('authorization') ?? '') ?? [];
  const token =
    scheme.toLowerCase() === 'basic'
      ? Buffer.from(value, 'base64')
          .toString('utf8')
          .replace(/^[^:]*:/, '')
      : value;
  const digest = createHash('sha256').update(token).digest();
  // Compares with every digest, so that the timing reveals nothing.
  return digests.filter((known) => timingSafeEqual(digest, Buffer.from(known, 'hex'))).length > 0;
}
