/**
 * What browsers ask: the built page, and the daemon's answers to it. This process carries passes and can make none: it turns the
 * daemon's header into a cookie and back.
 */
import { X509Certificate } from 'node:crypto';
import { request as ask } from 'node:http';
import { isIP } from 'node:net';
import { pipeline, Readable } from 'node:stream';
import { constants, createBrotliCompress } from 'node:zlib';
import { getConnInfo } from '@hono/node-server/conninfo';
import { consoleRoutes } from '@systole/api/console';
import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import type { Limits } from './limits.ts';
import type { PageFile } from './page-files.ts';
import { networkOf } from './port.ts';
import type { Rate } from './rate.ts';

interface Sources {
  readonly socketPath: string;
  /** By path; every path that is no file is the page itself. */
  readonly files: ReadonlyMap<string, PageFile>;
  /** PEM, as it is now. */
  readonly certificate: () => string;
  readonly limits: Limits;
  /** For metrics: the status of each answer. */
  readonly answered: (status: number) => void;
  /** Attempts to sign in, by address. */
  readonly signingIn: Rate;
}

const cookie = '__Host-systole';
const cookieDays = 400;
const bodyBytesMax = 256 * 1024;
/** Streams have no end; until the first byte of anything the daemon has so long. */
const answerTimeoutMs = 15_000;
/** Whoever does not take an answer in this time keeps others from theirs. */
const takingTimeoutMs = 60_000;

const paths = new Set<string>(Object.values(consoleRoutes));

const safe = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; manifest-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
} as const;

export function pagesApp(sources: Sources): Hono {
  const app = new Hono();
  app.use(async (context, next) => {
    await next();
    sources.answered(context.res.status);
  });
  app.use(async (context, next) => {
    const host = new URL(context.req.url).hostname.replace(/^\[|\]$/g, '');
    const known = new X509Certificate(sources.certificate());
    // A name that is not ours, and leads here, is somebody else's page that wants to be taken for ours.
    if (isIP(host) === 0 && known.checkHost(host) === undefined) {
      return refuse(
        context,
        421,
        'notFound',
        `this node does not know that it is called ${host}: add it to console.names`,
      );
    }
    await next();
    for (const [name, value] of Object.entries(safe)) context.res.headers.set(name, value);
    return undefined;
  });
  app.use(
    '/v1/*',
    bodyLimit({ maxSize: bodyBytesMax, onError: (context) => refuse(context, 413, 'invalid', 'too long') }),
  );
  app.all('/v1/*', async (context) => {
    const { method, path } = context.req;
    if (!paths.has(path)) return refuse(context, 404, 'notFound', `there is no ${path}`);
    if (!isFromPage(context))
      return refuse(context, 403, 'permission', 'this request does not come from the console’s page');
    // A port on all addresses tells those of IPv4 as ones of IPv6.
    const from = (getConnInfo(context).remote.address ?? '').replace(/^::ffff:(?=\d+\.)/, '');
    const pass = passIn(context);
    const visit = sources.limits.enter({ pass, from: networkOf(from), isStream: path === consoleRoutes.now });
    if ('retryMs' in visit) return refuse(context, 429, 'tooMany', visit.message, { retryMs: visit.retryMs });
    if (path === consoleRoutes.signIn) {
      const retryMs = sources.signingIn.take(networkOf(from));
      if (retryMs > 0) {
        visit.leave();
        return refuse(context, 429, 'tooMany', 'too many try to sign in from there', { retryMs });
      }
    }
    try {
      const answer = await forward(context, sources.socketPath, { method, from, pass, over: visit.leave });
      // Those two answer everybody.
      if (answer.ok && path !== consoleRoutes.hello && path !== consoleRoutes.signIn) visit.accepted();
      return answer;
    } catch (error) {
      visit.leave();
      if (method === 'POST' && !neverConnected.has((error as NodeJS.ErrnoException).code))
        return refuse(context, 504, 'timedOut', 'the daemon of this node did not answer; the outcome is unknown');
      return refuse(context, 503, 'unavailable', 'the daemon of this node does not answer: systole cluster start');
    }
  });
  app.get('*', (context) => {
    const file = sources.files.get(context.req.path) ?? sources.files.get('/');
    if (file === undefined) return refuse(context, 404, 'notFound', 'the page is not built: npm run build');
    const isPacked = /\bbr\b/.test(context.req.header('accept-encoding') ?? '');
    return context.body(isPacked ? file.packed : file.body, 200, {
      'content-type': file.type,
      'cache-control': file.isImmutable ? 'public, max-age=31536000, immutable' : 'no-cache',
      vary: 'accept-encoding',
      ...(isPacked ? { 'content-encoding': 'br' } : {}),
    });
  });
  return app;
}

/** After any other error the daemon may have received the request, and acted on it. */
const neverConnected: ReadonlySet<string | undefined> = new Set(['ENOENT', 'ECONNREFUSED', 'EACCES', 'EAGAIN']);

const refuse = (
  context: Context,
  status: 403 | 404 | 413 | 421 | 429 | 503 | 504,
  code: string,
  message: string,
  details?: object,
) => context.json({ error: { code, message, ...(details === undefined ? {} : { details }) } }, status);

/** Browsers say where a request comes from, and pages of others cannot make them lie. */
function isFromPage({ req }: Context): boolean {
  const site = req.header('sec-fetch-site');
  if (req.method !== 'POST') return site === undefined || site === 'same-origin';
  const isJson = req.header('content-type')?.startsWith('application/json') === true;
  return isJson && req.header('origin') === new URL(req.url).origin;
}

const passIn = ({ req }: Context): string =>
  new RegExp(`(?:^|; *)${cookie}=([^;]*)`).exec(req.header('cookie') ?? '')?.[1] ?? '';

async function forward(
  context: Context,
  socketPath: string,
  {
    method,
    from,
    pass,
    over,
  }: {
    readonly method: string;
    readonly from: string;
    readonly pass: string;
    /** Called when the daemon has nothing to do with it any more. */
    readonly over: () => void;
  },
): Promise<Response> {
  const { req } = context;
  const body = method === 'POST' ? await req.text() : undefined;
  const { pathname, search } = new URL(req.url);
  const headers = {
    'x-systole-pass': pass,
    'x-systole-page': req.header('x-systole-page') ?? '',
    'x-systole-from': from,
    ...(body === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
  };
  const { signal } = req.raw;
  return await new Promise((resolve, reject) => {
    const outgoing = ask({ socketPath, method, path: `${pathname}${search}`, headers, signal }, (incoming) => {
      outgoing.setTimeout(0);
      const given = incoming.headers['x-systole-pass'];
      const type = incoming.headers['content-type'] ?? 'application/json';
      const isStream = type.startsWith('text/event-stream');
      if (!isStream) {
        const late = setTimeout(() => incoming.destroy(), takingTimeoutMs);
        incoming.once('close', () => clearTimeout(late));
      }
      incoming.once('close', over);
      // What signing in answers is secret, and packing tells something of what it packs.
      const isPacked = method === 'GET' && /\bbr\b/.test(req.header('accept-encoding') ?? '');
      const answer = new Headers({ 'content-type': type, 'cache-control': 'no-store' });
      if (isPacked) answer.set('content-encoding', 'br');
      if (typeof given === 'string') answer.set('set-cookie', cookieOf(given));
      // Where the daemon dies the answer breaks off, too: the page asks again.
      const stream = isPacked ? pipeline(incoming, compressed(), (error) => error && outgoing.destroy()) : incoming;
      stream.on('error', () => outgoing.destroy());
      resolve(
        new Response(Readable.toWeb(stream) as ReadableStream, { status: incoming.statusCode ?? 500, headers: answer }),
      );
    });
    outgoing.setTimeout(answerTimeoutMs, () => outgoing.destroy(new Error('no answer')));
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}

/** An event must not wait for the next one to be sent with it. */
const compressed = () =>
  createBrotliCompress({
    flush: constants.BROTLI_OPERATION_FLUSH,
    params: { [constants.BROTLI_PARAM_QUALITY]: 4, [constants.BROTLI_PARAM_LGWIN]: 18 },
  });

/** An empty pass signs out. */
const cookieOf = (pass: string): string =>
  `${cookie}=${pass}; Path=/; Secure; HttpOnly; SameSite=Strict; Max-Age=${pass === '' ? 0 : cookieDays * 86_400}`;
