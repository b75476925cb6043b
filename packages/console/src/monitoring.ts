/** What Prometheus, uptime monitors and load balancers ask: a port of its own, with a token of its own. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { type ConsoleSettings, monitoringRoutes as paths, type OpenToAll, selectMetrics } from '@systole/api';
import { type Context, Hono } from 'hono';
import type { AskDaemon, DaemonAnswer } from './daemon.ts';

interface Sources {
  readonly settings: () => ConsoleSettings;
  readonly ask: AskDaemon;
  /** Metrics of this process. */
  readonly own: () => string;
  /** Milliseconds, from any start. */
  readonly now: () => number;
}

/**
 * Services run on while their daemon is restarted, and load balancers must not take them for gone: so long the last answer
 * holds. A daemon that stays away longer has its node fenced by the others.
 */
const lastAnswerMs = 60_000;
/** Of names that do not exist, too: their number is the caller's. */
const lastAnswersMax = 1000;

export function monitoringApp({ settings, ask, own, now }: Sources): Hono {
  const app = new Hono();
  const lastAnswers = new Map<string, { readonly answer: DaemonAnswer; readonly at: number }>();
  const isDown = (): string =>
    `the daemon of ${settings().node} does not answer; start it there: systole cluster start`;

  app.use(async (context, next) => {
    const { open = [], tokens = [] } = settings().metrics ?? {};
    const [, first = ''] = context.req.path.split('/');
    if (open.includes(first as OpenToAll) || hasToken(context, tokens)) return await next();
    context.header('www-authenticate', 'Basic realm="systole", charset="UTF-8"');
    return context.text(
      'this needs the token that "systole metrics enable" prints: Authorization: Bearer TOKEN, or as a password\n',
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
      body: `${selectMetrics(answer.body, context.req.query('deprecated'))}\n${own()}`,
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
  app.notFound((context) => context.text(`there is ${Object.values(paths).join(', ')}/RESOURCE, and no more\n`, 404));
  return app;
}

const send = (context: Context, { status, type, body }: DaemonAnswer): Response =>
  context.body(body, status as 200, { 'content-type': type });

/** Programs that know no tokens send them as a password, under any name. */
function hasToken(context: Context, digests: readonly string[]): boolean {
  const [, scheme = '', value = ''] = /^(\w+) +(\S+)$/.exec(context.req.header('authorization') ?? '') ?? [];
  const token =
    scheme.toLowerCase() === 'basic'
      ? Buffer.from(value, 'base64')
          .toString('utf8')
          .replace(/^[^:]*:/, '')
      : value;
  const digest = createHash('sha256').update(token).digest();
  // Each is compared, so that the time tells nothing.
  return digests.filter((known) => timingSafeEqual(digest, Buffer.from(known, 'hex'))).length > 0;
}
