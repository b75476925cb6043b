/** A connection to a Redis server. It lasts for one action, so a monitor also finds a server that refuses new clients. */
import type { ConnectionOptions } from 'node:tls';
import type { Valkey } from 'iovalkey';
import type { Settings } from './settings.ts';

/** `closed`: the server accepted the connection, and closed it. `silent`: it did not respond in time, or does not listen. */
export interface Reply {
  readonly type: 'answer' | 'error' | 'closed' | 'silent';
  readonly text: string;
}

export interface Connection {
  /** Rejects only when the action is aborted. */
  readonly send: (command: readonly string[], timeoutMs: number) => Promise<Reply>;
  readonly close: () => void;
}

export interface Endpoint extends Pick<
  Settings,
  'host' | 'port' | 'socket' | 'login' | 'ownLogin' | 'replicationLogin' | 'commands'
> {
  readonly encryption?: ConnectionOptions;
}

export type Connect = (endpoint: Endpoint, signal: AbortSignal) => Connection;

const silent: Reply = { type: 'silent', text: '' };

/** A full server sends its error before any command, and the library then includes it in one of its own. */
function replyTo(error: unknown): Reply {
  if (!(error instanceof Error)) throw error;
  if (error.name === 'ReplyError') return { type: 'error', text: error.message };
  if (error.message.includes('max number of clients'))
    return { type: 'error', text: 'ERR max number of clients reached' };
  const { syscall, code } = error as NodeJS.ErrnoException;
  return (syscall === 'connect' || syscall === 'getaddrinfo') && code !== 'ECONNRESET'
    ? silent
    : { type: 'closed', text: '' };
}

export const connect: Connect = (
  { host, port, socket, login, ownLogin, replicationLogin, commands, encryption },
  signal,
) => {
  let current: Valkey | undefined;
  /** The first error of the connection. A command only learns that it was closed. */
  let failure: unknown;

  function close(): void {
    current?.disconnect();
    current = undefined;
  }

  /** A disabled command keeps its name, so that the server's error names it. */
  async function call(client: Valkey, [name = '', ...args]: readonly string[]): Promise<Reply> {
    const sent = client.call(commands[name.toLowerCase()] || name, ...args);
    return await sent.then((value): Reply => ({ type: 'answer', text: String(value) }), replyTo);
  }

  /** The agent's own user is missing after a start, and after `ACL LOAD`. */
  async function logIn(client: Valkey): Promise<void> {
    if (ownLogin && (await call(client, ['AUTH', ownLogin.username, ownLogin.password])).type === 'answer') return;
    if (login.password !== '')
      await call(client, ['AUTH', ...(login.username === '' ? [] : [login.username]), login.password]);
  }

  /** The server's reply to the command shows whether the login has succeeded. */
  async function exchange(client: Valkey, command: readonly string[]): Promise<Reply> {
    if (client.status === 'wait') {
      const refusal = await client.connect().then(() => undefined, replyTo);
      if (refusal !== undefined) return refusal;
      await logIn(client);
    }
    const reply = await call(client, command);
    if (!reply.text.startsWith('NOAUTH') || login.username !== '' || replicationLogin.username === '') return reply;
    await call(client, ['AUTH', replicationLogin.username, replicationLogin.password]);
    return await call(client, command);
  }

  async function open(): Promise<Valkey> {
    const library = await import('iovalkey');
    const client = new library.Valkey({
      ...(socket === '' ? { host, port, family: 0 } : { path: socket }),
      ...(encryption && { tls: encryption }),
      lazyConnect: true,
      enableReadyCheck: false,
      enableOfflineQueue: false,
      retryStrategy: () => null,
      connectTimeout: 0,
      disconnectTimeout: 0,
    });
    failure = undefined;
    return client.on('error', (error) => {
      if (current === client) failure ??= error;
    });
  }

  async function send(command: readonly string[], timeoutMs: number): Promise<Reply> {
    if (current?.status !== 'ready') {
      close();
      current = await open();
    }
    signal.throwIfAborted();
    const expiry = Promise.withResolvers<Reply>();
    // After a stall of this process, a reply that has already arrived is read first.
    const timer = setTimeout(() => setImmediate(expiry.resolve, silent), timeoutMs);
    const reply = await Promise.race([exchange(current, command), expiry.promise]).finally(() => clearTimeout(timer));
    signal.throwIfAborted();
    if (reply.type === 'answer' || reply.type === 'error') return reply;
    const cause = reply.type === 'closed' && failure !== undefined ? replyTo(failure) : reply;
    close();
    return cause;
  }

  signal.addEventListener('abort', close);
  return { send, close };
};
