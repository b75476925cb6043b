/** Requests to the daemon over its Unix socket. */
import type { request } from 'node:http';
import { userInfo } from 'node:os';
import process from 'node:process';
import type { Transport, TransportRequest } from '@systole/api';
import { SystoleError, timeoutMessage } from '@systole/kernel';

const TIMEOUT_MS = 40_000;

/**
 * Not a static import, which would initialize all of the module's exports, including fetch and WebSocket, and take half
 * of a short command's time.
 */
const httpRequest = (): typeof request => process.getBuiltinModule('node:http').request;

export function socketTransport(socketPath: string): Transport {
  return {
    request: ({ method, path, body, timeoutMs = TIMEOUT_MS }: TransportRequest) =>
      new Promise((resolve, reject) => {
        let hasConnected = false;
        const outgoing = httpRequest()({ socketPath, method, path, headers: headers(body) }, (incoming) => {
          const chunks: Buffer[] = [];
          incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
          incoming.on('end', () => {
            clearTimeout(timer);
            resolve({ status: incoming.statusCode ?? 0, body: Buffer.concat(chunks).toString('utf8') });
          });
          incoming.on('error', fail);
        });
        const timer = setTimeout(() => {
          outgoing.destroy(
            new SystoleError(
              'timedOut',
              timeoutMessage(`no response from the daemon within ${Math.round(timeoutMs / 1000)} s`),
            ),
          );
        }, timeoutMs);
        const fail = (error: Error): void => {
          clearTimeout(timer);
          reject(hasConnected && method === 'POST' ? lostBeforeAnswer(error, socketPath) : explain(error, socketPath));
        };
        outgoing.on('error', fail);
        outgoing.on('socket', (socket) => socket.once('connect', () => (hasConnected = true)));
        outgoing.end(body);
      }),
    lines: (path, signal) => streamLines(socketPath, path, signal),
  };
}

function headers(body: string | undefined): Record<string, string> {
  const own = { 'x-systole-user': userName(), connection: 'close' };
  return body === undefined
    ? own
    : { ...own, 'content-type': 'application/json', 'content-length': String(Buffer.byteLength(body)) };
}

/** The user name for the history. The daemon authorizes by socket permissions, not by this name. */
function userName(): string {
  const real = process.env['SUDO_USER'];
  if (real !== undefined && real !== '') return real;
  try {
    return userInfo().username;
  } catch {
    // The user ID has no name, as in some containers.
    return String(process.getuid?.() ?? 'unknown');
  }
}

/**
 * The daemon may have executed the request before the connection was lost, so this is a timeout and not `unavailable`.
 */
function lostBeforeAnswer(error: Error, socketPath: string): Error {
  if (error instanceof SystoleError) return error;
  return new SystoleError(
    'timedOut',
    timeoutMessage(`the daemon at ${socketPath} closed the connection before responding`),
    {
      cause: error,
    },
  );
}

function explain(error: Error, socketPath: string): Error {
  if (error instanceof SystoleError) return error;
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'EACCES' || code === 'EPERM') {
    return new SystoleError('permission', `permission denied for the daemon socket ${socketPath}`, { cause: error });
  }
  if (code === 'ENOENT' || code === 'ECONNREFUSED') {
    return new SystoleError('unavailable', `cannot connect to the daemon at ${socketPath}`, { cause: error });
  }
  return new SystoleError(
    'unavailable',
    `lost the connection to the daemon at ${socketPath} during a read-only request: ${error.message}`,
    { cause: error },
  );
}

async function* streamLines(socketPath: string, path: string, signal?: AbortSignal): AsyncGenerator<string> {
  const incoming = await new Promise<AsyncIterable<Buffer>>((resolve, reject) => {
    const outgoing = httpRequest()({ socketPath, method: 'GET', path, headers: headers(undefined), signal }, resolve);
    outgoing.on('error', (error) => reject(explain(error, socketPath)));
    outgoing.end();
  });
  let rest = '';
  try {
    for await (const chunk of incoming) {
      const lines = (rest + chunk.toString('utf8')).split('\n');
      rest = lines.pop() ?? '';
      yield* lines;
    }
  } catch (error) {
    throw explain(error as Error, socketPath);
  }
}
