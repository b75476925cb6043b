/**
 * Join tokens that expire. Such a token holds no cluster key, only an address and a random secret. A background process on
 * the inviting node serves the clients that prove the secret in a TLS handshake. For a single-use token, it hands the real
 * join token to the first one and exits. For a reusable token, it adds one machine after another to the cluster
 * (`enrollment.ts`). It exits when the token expires or is revoked, so no secret is stored and no port stays open.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { ignoringCodes, SystoleError } from '@systole/kernel';
import { durationArgument } from '../../shell/arguments.ts';
import { UsageError } from '../../shell/failure.ts';
import { PORT } from './join-token.ts';

const mark = 'systole-once1.';
const reusableMark = 'systole-join1.';
/** Pre-shared keys are bound to SHA-256, so the default cipher with SHA-384 cannot be used. */
const tlsOptions = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
const identity = 'systole-join';
const connectionTimeoutMs = 10_000;
/** How often the background process checks whether its token was revoked. */
const revocationCheckMs = 200;

export interface Invitation {
  readonly host: string;
  readonly port: number;
  /** Hexadecimal. */
  readonly secret: string;
  /** ISO 8601. */
  readonly expiresAt: string;
}

/** What the background process needs. */
export interface Offer extends Invitation {
  /** The real join token, for a single-use token. */
  readonly token?: string;
  /** The token is valid while this file contains `expiresAt`. */
  readonly marker: string;
}

export const markerOf = (nodeFile: string, port: number | ''): string => `${nodeFile}.token-${port}`;

function readMarker(path: string): string | undefined {
  return ignoringCodes(['ENOENT'], () => readFileSync(path, 'utf8'));
}

/** Revokes the open tokens of this node, or the one on a port, and returns their number once the ports are free. */
export async function revokeOffers(nodeFile: string, port?: number): Promise<number> {
  const markers = readdirSync(dirname(nodeFile))
    .filter((name) => name.startsWith(basename(markerOf(nodeFile, ''))))
    .map((name) => join(dirname(nodeFile), name))
    .filter((path) => port === undefined || path === markerOf(nodeFile, port));
  const open = markers.filter((path) => Date.parse(readMarker(path) ?? '') > Date.now());
  for (const path of markers) rmSync(path, { force: true });
  if (open.length > 0) await sleep(5 * revocationCheckMs);
  return open.length;
}

export function readPort(text: string | undefined): number {
  const port = text === undefined ? PORT : Number(text);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new UsageError(`invalid port "${text ?? ''}"`);
  return port;
}

const lifetimeMaxMs = 24 * 3_600_000;

export function readLifetime(text: string): number {
  const ms = durationArgument(text, '--expires');
  if (ms <= 0 || ms > lifetimeMaxMs) throw new UsageError('--expires must be more than 0, and at most 24h');
  return ms;
}

export const newInvitation = (host: string, port: number, lifetimeMs: number): Invitation => ({
  host,
  port,
  secret: randomBytes(32).toString('hex'),
  expiresAt: new Date(Date.now() + lifetimeMs).toISOString(),
});

export const writeInvitation = (invitation: Invitation, canReuse = false): string =>
  (canReuse ? reusableMark : mark) + Buffer.from(JSON.stringify(invitation)).toString('base64url');

export const isInvitation = (text: string): boolean => text.startsWith(mark);

export const isReusable = (text: string): boolean => text.startsWith(reusableMark);

export function readInvitation(text: string): Invitation {
  try {
    const read = JSON.parse(
      Buffer.from(text.slice(text.indexOf('.') + 1), 'base64url').toString(),
    ) as Partial<Invitation>;
    const { host, port, secret, expiresAt } = read;
    if (
      typeof host !== 'string' ||
      typeof secret !== 'string' ||
      typeof expiresAt !== 'string' ||
      typeof port !== 'number'
    )
      throw new Error('missing fields');
    return { host, port, secret, expiresAt };
  } catch (error) {
    throw new SystoleError('invalid', 'invalid join token; check that it was copied completely', { cause: error });
  }
}

/** Serves one client of a reusable token. It must not reject. */
type Admit = (socket: TLSSocket) => Promise<void>;

/** Resolves once it listens. `finished` resolves when the token has been used up or has expired. */
export async function serveOffer(
  offer: Offer,
  admit?: Admit,
): Promise<{ readonly port: number; readonly finished: Promise<unknown> }> {
  const isCurrent = (): boolean => readMarker(offer.marker) === offer.expiresAt;
  // Timers stand still while a machine is suspended, so the clock is checked.
  const isOpen = (): boolean => isCurrent() && Date.now() < Date.parse(offer.expiresAt);
  const close = (): void => {
    if (isCurrent()) rmSync(offer.marker);
    clearInterval(check);
    server.close();
  };
  const pskCallback = (): Uint8Array => Buffer.from(offer.secret, 'hex');
  let queue = Promise.resolve();
  const server = createServer({ ...tlsOptions, pskCallback, handshakeTimeout: connectionTimeoutMs }, (socket) => {
    socket.on('error', () => socket.destroy());
    if (admit !== undefined) {
      // Only one procedure can run at a time.
      queue = queue.then(() => (isOpen() ? admit(socket) : void socket.destroy()));
      return;
    }
    socket.setTimeout(connectionTimeoutMs, () => socket.destroy()).end(isOpen() ? (offer.token ?? '') : '');
    close();
  });
  server.on('tlsClientError', (_, socket) => socket.destroy());
  await once(server.listen(offer.port, offer.host), 'listening');
  writeFileSync(offer.marker, offer.expiresAt);
  const check = setInterval(() => (isOpen() ? undefined : close()), revocationCheckMs);
  return { port: (server.address() as { readonly port: number }).port, finished: once(server, 'close') };
}

/** The hidden command `cluster serve-token`. It prints one line: empty when it listens, or else the error. */
export async function serveFromInput(admit: Admit): Promise<void> {
  const offer = JSON.parse(await readAll(process.stdin)) as Offer;
  const served = await serveOffer(offer, offer.token === undefined ? admit : undefined).catch(
    (error: unknown) => error as Error,
  );
  process.stdout.write(served instanceof Error ? `${served.message}\n` : '\n');
  if (!(served instanceof Error)) await served.finished;
}

/** Starts the background process. The secrets go through a pipe, so they do not appear in the process list. */
export async function startOffer(offer: Offer, globalOptions: readonly string[] = []): Promise<void> {
  const child = spawn(process.execPath, ['--', process.argv[1] ?? '', ...globalOptions, 'cluster', 'serve-token'], {
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  child.stdin.on('error', () => undefined); // an early exit is reported below
  child.stdin.end(JSON.stringify(offer));
  const [first] = (await Promise.race([once(child.stdout, 'data'), once(child, 'close')])) as readonly unknown[];
  child.stdout.destroy();
  child.unref();
  const problem = first instanceof Buffer ? first.toString().trim() : 'the background process has exited';
  if (problem === '') return;
  const advice = problem.includes('EADDRINUSE') ? '; choose another with --port' : '';
  throw new SystoleError('failed', `cannot listen on TCP port ${offer.port}: ${problem}${advice}`);
}

/** Connects to the inviting node. Both sides prove that they know the secret. */
export async function dial({ host, port, secret }: Invitation): Promise<TLSSocket> {
  const socket = connect({
    ...tlsOptions,
    host,
    port,
    checkServerIdentity: () => undefined, // the pre-shared key authenticates the server
    pskCallback: () => ({ psk: Buffer.from(secret, 'hex'), identity }),
  });
  const timer = setTimeout(() => socket.destroy(new Error('timeout')), connectionTimeoutMs);
  await once(socket, 'secureConnect').finally(() => clearTimeout(timer));
  if (socket.getPeerX509Certificate() === undefined) return socket;
  socket.destroy();
  throw new Error('the server presented a certificate instead of proving that it knows the secret');
}

/** Exchanges a single-use token for the real one. */
export async function redeem(text: string): Promise<string> {
  const invitation = readInvitation(text);
  const { host, port, expiresAt } = invitation;
  let token = '';
  let problem = 'the node sent nothing';
  try {
    const socket = await dial(invitation);
    socket.setTimeout(connectionTimeoutMs, () => socket.destroy(new Error('timeout')));
    token = await readAll(socket);
    socket.destroy();
  } catch (error) {
    problem = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
  }
  if (token !== '') return token;
  const why =
    Date.now() >= Date.parse(expiresAt)
      ? `the join token expired at ${expiresAt}`
      : `the join token has already been used or revoked, or TCP port ${port} of ${host} is blocked (${problem})`;
  throw new SystoleError(
    'refused',
    `${why}; for a new one, run this on an existing node: systole cluster token --single-use`,
  );
}
