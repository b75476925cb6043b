/**
 * Single-use join tokens. Such a token holds no cluster key, only an address and a random secret. A background process on
 * the inviting node hands the real join token to the first client that proves the secret in a TLS handshake, and then
 * exits. It also exits when the token expires or is revoked, so no secret is stored and no port stays open.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createServer } from 'node:tls';
import { ignoringCodes, SystoleError } from '@systole/kernel';

const mark = 'systole-once1.';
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
  readonly token: string;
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

export const newInvitation = (host: string, port: number, lifetimeMs: number): Invitation => ({
  host,
  port,
  secret: randomBytes(32).toString('hex'),
  expiresAt: new Date(Date.now() + lifetimeMs).toISOString(),
});

export const writeInvitation = (invitation: Invitation): string =>
  mark + Buffer.from(JSON.stringify(invitation)).toString('base64url');

export const isInvitation = (text: string): boolean => text.startsWith(mark);

function readInvitation(text: string): Invitation {
  try {
    const read = JSON.parse(Buffer.from(text.slice(mark.length), 'base64url').toString()) as Partial<Invitation>;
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

/** Resolves once it listens. `finished` resolves when the token has been used or has expired. */
export async function serveOffer(
  offer: Offer,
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
  const server = createServer({ ...tlsOptions, pskCallback, handshakeTimeout: connectionTimeoutMs }, (socket) => {
    socket.on('error', () => socket.destroy()).setTimeout(connectionTimeoutMs, () => socket.destroy());
    socket.end(isOpen() ? offer.token : '');
    close();
  });
  server.on('tlsClientError', (_, socket) => socket.destroy());
  await once(server.listen(offer.port, offer.host), 'listening');
  writeFileSync(offer.marker, offer.expiresAt);
  const check = setInterval(() => (isOpen() ? undefined : close()), revocationCheckMs);
  return { port: (server.address() as { readonly port: number }).port, finished: once(server, 'close') };
}

/** The hidden command `cluster serve-token`. It prints one line: empty when it listens, or else the error. */
export async function serveFromInput(): Promise<void> {
  const offer = JSON.parse(await readAll(process.stdin)) as Offer;
  const served = await serveOffer(offer).catch((error: unknown) => error as Error);
  process.stdout.write(served instanceof Error ? `${served.message}\n` : '\n');
  if (!(served instanceof Error)) await served.finished;
}

/** Starts the background process. The secrets go through a pipe, so they do not appear in the process list. */
export async function startOffer(offer: Offer): Promise<void> {
  const child = spawn(process.execPath, [process.argv[1] ?? '', 'cluster', 'serve-token'], {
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

/** Exchanges a single-use token for the real one. */
export async function redeem(text: string): Promise<string> {
  const { host, port, secret, expiresAt } = readInvitation(text);
  let token = '';
  let problem = 'the node sent nothing';
  try {
    const socket = connect({
      ...tlsOptions,
      host,
      port,
      checkServerIdentity: () => undefined, // the pre-shared key authenticates the server
      pskCallback: () => ({ psk: Buffer.from(secret, 'hex'), identity }),
    });
    socket.setTimeout(connectionTimeoutMs, () => socket.destroy(new Error('timeout')));
    await once(socket, 'secureConnect');
    // A server that presents a certificate instead has not proved that it knows the secret.
    if (socket.getPeerX509Certificate() === undefined) token = await readAll(socket);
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
