/** A connection to a MariaDB server, which is opened on first use and ends with its action. */
import { once } from 'node:events';
import { connect, type NetConnectOpts, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type * as Callbacks from 'mysql2';
import type * as Mysql from 'mysql2/promise';
import { isTrusted } from './peer-trust.ts';

/** All values are text. */
export type Row = Readonly<Record<string, string | null>>;
export type Values = readonly (string | number)[];

export interface Target {
  readonly address: NetConnectOpts;
  readonly login: Pick<Mysql.ConnectionOptions, 'user' | 'password'>;
  /** The certificates that the server's must lead to. Without them, the connection is not encrypted. */
  readonly trusted?: string;
  /** The first statements of each connection. */
  readonly prelude: readonly string[];
  readonly timeoutMs: number;
}

/** How long a server has to close the connection after the client has quit. */
const quitWaitMs = 1000;

export class NoResponse extends Error {}

export const codeOf = (error: unknown): unknown => (error instanceof Error && 'code' in error ? error.code : undefined);

/** The server answers an unknown account like one of the existing ones, which may authenticate without a password. */
export const isLoginDenied = (error: unknown): boolean =>
  ['ER_ACCESS_DENIED_ERROR', 'ER_ACCESS_DENIED_NO_PASSWORD_ERROR'].includes(String(codeOf(error)));

/** Whether the server itself has sent this error, and therefore works. */
export const isRefusal = (error: unknown): boolean => error instanceof Error && 'sqlMessage' in error;

/** The step of mysql2's login after which it sends the password. It has no option for a verification of our own. */
interface Handshake {
  readonly stream: TLSSocket;
  startTLS: (onSecure: (error?: Error) => void) => void;
}

function verifyBeforeLogin(connection: Handshake, trusted: string): void {
  const startTls = connection.startTLS.bind(connection);
  const refusal = (): Error | undefined =>
    isTrusted(connection.stream.getPeerX509Certificate(), trusted)
      ? undefined
      : new Error("its certificate is neither this node's, nor issued by ssl-ca");
  connection.startTLS = (onSecure) => startTls((error) => onSecure(error ?? refusal()));
}

export class Session implements Disposable {
  readonly #target: Target;
  readonly #signal: AbortSignal;
  #open: { readonly socket: Socket; readonly connection: Promise<Mysql.Connection> } | undefined;

  constructor(target: Target, signal: AbortSignal) {
    this.#target = target;
    this.#signal = signal;
  }

  async #logIn(library: typeof Callbacks, stream: Socket): Promise<Mysql.Connection> {
    const { login, trusted, prelude } = this.#target;
    const opening = library.createConnection({
      ...login,
      ...(trusted !== undefined && { ssl: { ca: trusted, rejectUnauthorized: false } }),
      stream,
      connectTimeout: 0,
      disableEval: true,
      flags: ['-LOCAL_FILES'],
      typeCast: (field) => field.string('utf8'),
    });
    if (trusted !== undefined) verifyBeforeLogin(opening as unknown as Handshake, trusted);
    // The next statement fails if an idle connection has been lost.
    opening.on('error', () => stream.destroy());
    await once(opening, 'connect');
    const connection = opening.promise();
    for (const statement of prelude) await connection.query(statement);
    return connection;
  }

  /** Throws `NoResponse` after the timeout. The statement may still take effect. */
  async query(sql: string, values: Values = [], timeoutMs: number = this.#target.timeoutMs): Promise<readonly Row[]> {
    const library = await import('mysql2');
    this.#signal.throwIfAborted();
    if (this.#open === undefined) {
      const socket = connect({ ...this.#target.address, noDelay: true, signal: this.#signal });
      this.#open = { socket, connection: this.#logIn(library, socket) };
    }
    const { socket, connection } = this.#open;
    const silence = Promise.withResolvers<never>();
    using _timer = setTimeout(
      () => silence.reject(new NoResponse(`no response within ${timeoutMs / 1000} s`)),
      timeoutMs,
    );
    let isConnected = false;
    const result = connection.then((one) => {
      isConnected = true;
      return one.query(sql, [...values]);
    });
    try {
      const [rows] = await Promise.race([result, silence.promise]);
      return Array.isArray(rows) ? (rows as readonly Row[]) : [];
    } catch (error) {
      if (!isConnected || !isRefusal(error)) {
        socket.destroy();
        this.#open = undefined;
      }
      throw error;
    }
  }

  /** Whether OpenSSL's own verification has accepted the server too. It refuses an expired certificate. Requires a first statement. */
  async isVerified(): Promise<boolean> {
    const opened = (await this.#open?.connection) as { readonly connection: Handshake } | undefined;
    return opened?.connection.stream.authorized === true;
  }

  async row(sql: string, values: Values = []): Promise<Row> {
    return (await this.query(sql, values))[0] ?? {};
  }

  async value(expression: string, values: Values = [], timeoutMs?: number): Promise<string> {
    return (await this.query(`SELECT ${expression} AS value`, values, timeoutMs))[0]?.['value'] ?? '';
  }

  /** The server logs a warning unless the client quits. A later statement connects again. */
  [Symbol.dispose](): void {
    if (this.#open === undefined) return;
    const { socket, connection } = this.#open;
    this.#open = undefined;
    connection.then((one) => one.end()).catch(() => socket.destroy());
    setTimeout(() => socket.destroy(), quitWaitMs).unref();
  }
}
