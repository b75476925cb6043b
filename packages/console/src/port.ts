/**
 * A TLS listener for HTTP/2 and HTTP/1.1. Plain HTTP requests are redirected to HTTPS. Connection limits apply before
 * the TLS handshake.
 */
import { createServer as createPlainServer, type RequestListener, type Server as PlainServer } from 'node:http';
import { createSecureServer, type Http2SecureServer } from 'node:http2';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import type { ListenAddress } from '@systole/api';
import type { Hono } from 'hono';

/** Connection limits for the port, and for one IPv4 address or IPv6 /64 network. */
const connectionsMax = 256;
const connectionsOfOneMax = 32;
/** Timeouts until the first byte, and between two requests. */
const firstByteMs = 10_000;
const idleMs = 120_000;
/** Another process may hold the port temporarily. */
const retryMs = 10_000;
/** First byte of a TLS handshake. */
const handshake = 0x16;

export interface PortOptions {
  readonly name: string;
  readonly app: Hono;
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly log: (text: string) => void;
}

export class Port {
  readonly #options: PortOptions;
  readonly #secure: Http2SecureServer;
  readonly #plain: PlainServer;
  readonly #open = new Map<string, number>();
  #server: Server | undefined;
  #listen: ListenAddress | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(options: PortOptions, pair: { readonly certificate: string; readonly key: string }) {
    this.#options = options;
    const { app, minVersion } = options;
    const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
    this.#secure = createSecureServer(
      { cert: pair.certificate, key: pair.key, allowHTTP1: true, minVersion },
      (incoming, outgoing) => void listener(incoming, outgoing),
    );
    this.#secure.setTimeout(idleMs);
    // Failed handshakes are not logged, because a port scan would flood the log.
    this.#secure.on('tlsClientError', (_error, socket) => socket.destroy());
    this.#secure.on('sessionError', () => undefined);
    this.#plain = createPlainServer(sendToTls);
  }

  /** Takes effect with the next connection. */
  useCertificate({ certificate, key }: { readonly certificate: string; readonly key: string }): void {
    // Options that are not repeated here would be reset to Node's defaults.
    this.#secure.setSecureContext({ cert: certificate, key, minVersion: this.#options.minVersion });
  }

  /** Listens on `address`, or stops listening if it is undefined. Does nothing if the address is unchanged. */
  listen(address: ListenAddress | undefined): void {
    if (JSON.stringify(address) === JSON.stringify(this.#listen)) return;
    this.close();
    this.#listen = address;
    if (address !== undefined) this.#begin(address);
  }

  close(): void {
    clearTimeout(this.#retry);
    this.#server?.close();
    this.#server = undefined;
    this.#listen = undefined;
  }

  #begin(address: ListenAddress): void {
    const { name, log } = this.#options;
    const where = `port ${address.port}${address.host === undefined ? '' : ` of ${address.host}`}`;
    const server = createServer((socket) => this.#accept(socket));
    server.on('error', (error) => {
      const who =
        (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
          ? `; find its owner with ss -ltnp 'sport = :${address.port}'`
          : '';
      log(`${name}: cannot listen on ${where}: ${error.message}${who}; retrying in ${retryMs / 1000} s`);
      this.#retry = setTimeout(() => this.#begin(address), retryMs);
    });
    server.listen({ ...address }, () => log(`${name}: listening on ${where}`));
    this.#server = server;
  }

  #accept(socket: Socket): void {
    const from = networkOf(socket.remoteAddress ?? '');
    const count = (this.#open.get(from) ?? 0) + 1;
    const all = [...this.#open.values()].reduce((sum, one) => sum + one, 0);
    socket.on('error', () => socket.destroy());
    if (count > connectionsOfOneMax || all >= connectionsMax) {
      socket.destroy();
      return;
    }
    this.#open.set(from, count);
    socket.once('close', () => {
      const left = (this.#open.get(from) ?? 1) - 1;
      if (left === 0) this.#open.delete(from);
      else this.#open.set(from, left);
    });
    const firstByteTimer = setTimeout(() => socket.destroy(), firstByteMs);
    socket.once('close', () => clearTimeout(firstByteTimer));
    socket.once('readable', () => {
      clearTimeout(firstByteTimer);
      const first = socket.read() as Buffer | null;
      if (first === null) return;
      socket.unshift(first);
      (first[0] === handshake ? this.#secure : this.#plain).emit('connection', socket);
    });
  }
}

const sendToTls: RequestListener = ({ url = '/', headers: { host = 'localhost' } }, response) => {
  response.writeHead(301, { location: `https://${host}${url}`, connection: 'close' }).end();
};

/** The key under which a client is limited: its IPv4 address, or its IPv6 /64 network. */
export function networkOf(address: string): string {
  if (!isIPv6(address) || address.startsWith('::ffff:')) return address;
  const [head = '', tail = ''] = address.split('::', 2);
  const first = head.split(':').filter((part) => part !== '');
  const last = tail.split(':').filter((part) => part !== '');
  const zeros = address.includes('::') ? Array.from({ length: 8 - first.length - last.length }, () => '0') : [];
  return [...first, ...zeros, ...last].slice(0, 4).join(':');
}
