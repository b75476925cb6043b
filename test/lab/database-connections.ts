/** How the lab's clients connect to each kind of database, and store a number in `orders`. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { Valkey } from 'iovalkey';

export interface Connection {
  /** Rejects unless the server has acknowledged the write. */
  write(number: number): Promise<unknown>;
  close(): void;
}

/** `timeoutMs` is how long a write may take. */
type Connect = (host: string, timeoutMs: number) => Connection | Promise<Connection>;

const connectTimeoutMs = 1000;
/** A patient client waits for a server that is alive, but notices one that has lost power or its address. */
const keepAliveMs = 1000;
const sentinelPort = 26_379;

function openRedis(host: string, port: number, timeoutMs: number, password?: string): Valkey {
  const client = new Valkey({
    host,
    port,
    ...(password !== undefined && { password }),
    enableReadyCheck: false,
    retryStrategy: () => null,
    connectTimeout: connectTimeoutMs,
    commandTimeout: timeoutMs,
    keepAlive: keepAliveMs,
    disconnectTimeout: 0,
  });
  // The command fails too.
  return client.on('error', () => undefined);
}

function redis(host: string, timeoutMs: number): Connection {
  const client = openRedis(host, 6379, timeoutMs, 'secret');
  return { write: (number) => client.sadd('orders', number), close: () => client.disconnect() };
}

async function sentinel(host: string, timeoutMs: number): Promise<Connection> {
  const client = openRedis(host, sentinelPort, timeoutMs);
  const reply = await client.call('SENTINEL', 'get-master-addr-by-name', 'shop').finally(() => client.disconnect());
  return redis(String((reply as readonly string[])[0]), timeoutMs);
}

async function mariadb(host: string, timeoutMs: number): Promise<Connection> {
  const { createConnection } = await import('mysql2/promise');
  const login = { user: 'client', password: 'secret', database: 'shop' };
  const timeouts = { connectTimeout: connectTimeoutMs, keepAliveInitialDelay: keepAliveMs };
  const session = await createConnection({ host, ...login, ...timeouts });
  session.on('error', () => undefined);
  return {
    write: (number) => session.query({ sql: `INSERT INTO orders (number) VALUES (${number})`, timeout: timeoutMs }),
    close: () => session.destroy(),
  };
}

/** One `psql` process, which exits at its first error. Like most applications, this ignores warnings. */
function postgresql(host: string, timeoutMs: number): Connection {
  const target = `host=${host} user=app password=secret connect_timeout=2 keepalives_idle=1 keepalives_interval=1`;
  const psql = spawn('/usr/lib/postgresql/15/bin/psql', ['-X', '-v', 'ON_ERROR_STOP=1', target], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  // The write fails too.
  psql.stdin.on('error', () => undefined);
  const replies = createInterface({ input: psql.stdout })[Symbol.asyncIterator]();
  // After a gentler signal, psql would cancel the statement.
  const close = (): void => void psql.kill('SIGKILL');
  return {
    write: async (number) => {
      using _timeout = setTimeout(close, timeoutMs);
      psql.stdin.write(`INSERT INTO orders VALUES (${number});\n`);
      if ((await replies.next()).value !== 'INSERT 0 1') throw new Error(`${host} has not acknowledged ${number}`);
    },
    close,
  };
}

const protocols = { redis, sentinel, mariadb, postgresql } satisfies Record<string, Connect>;

export type Protocol = keyof typeof protocols;

export function connectorFor(protocol: string): Connect {
  if (!Object.hasOwn(protocols, protocol)) throw new Error(`unknown protocol: ${protocol}`);
  return protocols[protocol as Protocol];
}
