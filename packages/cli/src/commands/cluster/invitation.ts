/**
 * Join tokens that expire, and the new machine's side of them. Such a token holds no cluster key, only an address and a random
 * secret, which the machine proves to the inviting node (`token-server.ts`) in a TLS handshake.
 */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import process from 'node:process';
import { text as readAll } from 'node:stream/consumers';
import { connect, type TLSSocket } from 'node:tls';
import { SystoleError } from '@systole/kernel';
import { durationArgument } from '../../shell/arguments.ts';
import { UsageError } from '../../shell/failure.ts';
import { PORT, TOKEN_MARK } from './join-token.ts';

/** The prefixes of the tokens of `cluster token`, of `cluster invite`, and of a `cluster init` that only writes the files. */
const marks = { once: 'systole-once1.', enrolling: 'systole-join1.', initial: TOKEN_MARK } as const;
/** Pre-shared keys are bound to SHA-256, so the default cipher with SHA-384 cannot be used. */
export const tlsOptions = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
export const connectionTimeoutMs = 10_000;
/** How long a busy node may take to start its server, which it does for a connection. */
export const serverStartMs = 60_000;

/** Only root can connect from a lower port. */
export const firstUnprivilegedPort = 1024;
/** Well-known services use the ports below this one. */
const firstSourcePort = 665;
/** Few privileged ports are in use, so one of these attempts finds a free one. */
const bindAttemptsMax = 20;

export interface Invitation {
  readonly host: string;
  readonly port: number;
  /** Hexadecimal. */
  readonly secret: string;
  /** ISO 8601. */
  readonly expiresAt: string;
  /** The new machine needs no address of its own. */
  readonly isOverCorosync?: true;
}

/** Names a token without revealing its secret. */
export const idOf = ({ secret }: Invitation): string => createHash('sha256').update(secret).digest('hex').slice(0, 16);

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

export const writeInvitation = (invitation: Invitation, kind: keyof typeof marks = 'once'): string =>
  marks[kind] + Buffer.from(JSON.stringify(invitation)).toString('base64url');

export const isInvitation = (text: string): boolean => text.startsWith(marks.once);

/** A token with this prefix either contains the cluster key, or the secret that is exchanged for it. */
export const isInitial = (text: string): boolean =>
  text.startsWith(marks.initial) && Buffer.from(text.slice(marks.initial.length), 'base64url').includes('"secret":');

export const isReusable = (text: string): boolean => text.startsWith(marks.enrolling);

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
    return { host, port, secret, expiresAt, ...(read.isOverCorosync === true && { isOverCorosync: true }) };
  } catch (error) {
    throw new SystoleError('invalid', 'invalid join token; check that it was copied completely', { cause: error });
  }
}

/** Root connects from a privileged port, which shows the inviting node that the token is not in the hands of another user. */
async function connectAsRoot({ host, port }: Invitation, signal: AbortSignal): Promise<Socket> {
  for (let attempt = 1; ; attempt += 1) {
    const source = process.getuid?.() === 0 ? { localPort: randomInt(firstSourcePort, firstUnprivilegedPort) } : {};
    const socket = connectTcp({ host, port, ...source });
    try {
      await once(socket, 'connect', { signal });
      return socket;
    } catch (error) {
      socket.destroy();
      const isTaken = ['EADDRINUSE', 'EADDRNOTAVAIL'].includes((error as NodeJS.ErrnoException).code ?? '');
      if (!isTaken || attempt === bindAttemptsMax) throw error;
    }
  }
}

/** Connects to the inviting node. Both sides prove that they know the secret. */
export async function dial(invitation: Invitation): Promise<TLSSocket> {
  let signal = AbortSignal.timeout(connectionTimeoutMs);
  let socket: TLSSocket | undefined;
  try {
    socket = connect({
      ...tlsOptions,
      socket: await connectAsRoot(invitation, signal),
      checkServerIdentity: () => undefined, // the pre-shared key authenticates the server
      pskCallback: () => ({ psk: Buffer.from(invitation.secret, 'hex'), identity: idOf(invitation) }),
    });
    signal = AbortSignal.timeout(serverStartMs);
    await once(socket, 'secureConnect', { signal });
    if (socket.getPeerX509Certificate() === undefined) return socket;
    throw new Error('the server presented a certificate instead of proving that it knows the secret');
  } catch (error) {
    socket?.destroy();
    throw signal.aborted ? new Error('timeout') : error;
  }
}

/** Exchanges a token for the real one. */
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
      : `the join token has already been used or revoked, this command does not run as root, or TCP port ${port} of ${host} is blocked (${problem})`;
  throw new SystoleError('refused', `${why}; for a new one, run this on an existing node: systole cluster token`);
}
