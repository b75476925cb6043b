/**
 * The inviting node's side of join tokens: a background process that serves all tokens on one port, and exits with the last.
 * It gives the cluster key to the first client of a single-use token, and to each client of the token of `cluster init`. For an
 * invitation, it adds one machine after another (`enrollment.ts`).
 *
 * A command leaves a new token in a private file. The process takes it from there, and keeps the secret only in memory. The
 * token is valid while its marker file exists, until it expires or the cluster key changes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer, type TLSSocket } from 'node:tls';
import { ignoringCodes, SystoleError } from '@systole/kernel';
import { connectionTimeoutMs, firstUnprivilegedPort, idOf, type Invitation, tlsOptions } from './invitation.ts';

/** How often the background process looks for new and revoked tokens. */
const checkMs = 200;
/** How long a running process may take to accept a new token, on a busy machine. */
const handoverMs = 5000;
/** How long an invitation lasts after it was on a command line: long enough to run that command on the other machines. */
export const exposedLifetimeMs = 15 * 60_000;

export interface Offer extends Invitation {
  /** What the token is exchanged for. Absent for an invitation. */
  readonly token?: string;
  /** Other machines may repeat the exchange, for `exposedLifetimeMs`. */
  readonly isRepeatable?: true;
  readonly keyFile: string;
  /** The content of that file when the token was issued. */
  readonly key: string;
}

interface Place {
  readonly nodeFile: string;
  readonly port: number;
  /** Absent: all addresses. */
  readonly host?: string;
}

const prefixOf = (nodeFile: string, port?: number): string =>
  `${nodeFile}.token-${port === undefined ? '' : `${port}-`}`;

const markerOf = (nodeFile: string, offer: Offer): string =>
  `${prefixOf(nodeFile, offer.port)}${offer.token === undefined ? 'invitation' : 'once'}-${idOf(offer)}`;

const filesWith = (prefix: string): readonly string[] =>
  readdirSync(dirname(prefix))
    .filter((name) => name.startsWith(basename(prefix)))
    .map((name) => join(dirname(prefix), name));

const textOf = (path: string): string | undefined => ignoringCodes(['ENOENT'], () => readFileSync(path, 'utf8'));

/** Revokes the tokens of this node, or only the invitations on a port. Returns the number of those that had not expired. */
export async function revokeOffers(nodeFile: string, invitationPort?: number): Promise<number> {
  const markers = filesWith(prefixOf(nodeFile, invitationPort) + (invitationPort === undefined ? '' : 'invitation'));
  const open = markers.filter((path) => Date.parse(textOf(path) ?? '') > Date.now());
  for (const path of markers) rmSync(path, { force: true });
  // The port is free when the command returns.
  if (open.length > 0) await sleep(5 * checkMs);
  return open.length;
}

/** Leaves a token for the background process, and returns the file's path. */
export function leaveOffer(nodeFile: string, offer: Offer): string {
  const path = markerOf(nodeFile, offer);
  writeFileSync(`${path}.tmp`, JSON.stringify(offer), { mode: 0o600, flag: 'wx' });
  renameSync(`${path}.tmp`, `${path}.new`);
  return `${path}.new`;
}

/** Serves one client of an invitation, and must not reject. It calls `onExposed` if other users could read the client's token. */
type Admit = (socket: TLSSocket, onExposed: () => void) => Promise<void>;

/** Resolves once it listens. `finished` resolves when no token is left. */
export async function serveOffers(
  { nodeFile, port, host }: Place,
  admit: Admit,
): Promise<{ readonly finished: Promise<unknown> }> {
  const offers = new Map<string, Offer>();
  const keep = (offer: Offer): void => {
    offers.set(idOf(offer), offer);
    writeFileSync(markerOf(nodeFile, offer), offer.expiresAt);
  };
  const drop = (offer: Offer): void => {
    offers.delete(idOf(offer));
    rmSync(markerOf(nodeFile, offer), { force: true });
  };
  // Timers stand still while a machine is suspended, so the clock is checked.
  const isValid = (offer: Offer): boolean =>
    existsSync(markerOf(nodeFile, offer)) &&
    Date.now() < Date.parse(offer.expiresAt) &&
    textOf(offer.keyFile) === offer.key;
  const open = (id = ''): Offer | undefined => {
    const offer = offers.get(id);
    return offer !== undefined && isValid(offer) ? offer : undefined;
  };
  const shorten = (id: string | undefined): void => {
    const [offer, end] = [open(id), Date.now() + exposedLifetimeMs];
    if (offer !== undefined && end < Date.parse(offer.expiresAt))
      keep({ ...offer, expiresAt: new Date(end).toISOString() });
  };

  const ids = new WeakMap<TLSSocket, string>();
  const pskCallback = (socket: TLSSocket, id: string): Uint8Array | null => {
    const offer = open(id);
    const isOtherUser = process.getuid?.() === 0 && (socket.remotePort ?? Infinity) >= firstUnprivilegedPort;
    if (offer === undefined || isOtherUser) return null;
    ids.set(socket, id);
    return Buffer.from(offer.secret, 'hex');
  };
  let queue = Promise.resolve();
  const server = createServer({ ...tlsOptions, pskCallback, handshakeTimeout: connectionTimeoutMs }, (socket) => {
    socket.on('error', () => socket.destroy());
    const id = ids.get(socket);
    const offer = open(id);
    if (offer?.token !== undefined) {
      if (offer.isRepeatable === true) shorten(id);
      else drop(offer);
      socket.setTimeout(connectionTimeoutMs, () => socket.destroy()).end(offer.token);
      return;
    }
    // Only one procedure can run at a time.
    queue = queue.then(() => (open(id) === undefined ? void socket.destroy() : admit(socket, () => shorten(id))));
  });
  server.on('tlsClientError', (_, socket) => socket.destroy());
  await once(server.listen(port, host), 'listening');

  const refresh = (): void => {
    const waiting = ignoringCodes(['ENOENT'], () => filesWith(prefixOf(nodeFile, port))) ?? [];
    for (const path of waiting.filter((one) => one.endsWith('.new'))) {
      const text = textOf(path);
      if (text !== undefined) keep(JSON.parse(text) as Offer);
      rmSync(path, { force: true });
    }
    for (const offer of offers.values()) if (!isValid(offer)) drop(offer);
    if (offers.size > 0) return;
    clearInterval(check);
    server.close();
  };
  const finished = once(server, 'close');
  const check = setInterval(refresh, checkMs);
  refresh();
  return { finished };
}

/** The hidden command `cluster serve-token`. It prints one line: empty when it listens, or else the error. */
export async function serveFromInput(admit: Admit): Promise<void> {
  const place = JSON.parse(await readAll(process.stdin)) as Place;
  const served = await serveOffers(place, admit).catch((error: unknown) => error as Error);
  process.stdout.write(served instanceof Error ? `${served.message}\n` : '\n');
  if (!(served instanceof Error)) await served.finished;
}

/** Makes a token valid: starts the background process, unless it already has the port. */
export async function startOffer(file: string, offer: Offer): Promise<void> {
  const nodeFile = resolve(file);
  const left = leaveOffer(nodeFile, offer);
  try {
    // Over Corosync, the token has this machine's name, which may resolve to a loopback address here.
    const problem = await startServer({
      nodeFile,
      port: offer.port,
      ...(offer.isOverCorosync !== true && { host: offer.host }),
    });
    const isTaken = problem.includes('EADDRINUSE');
    for (let waitedMs = 0; isTaken && waitedMs < handoverMs && existsSync(left); waitedMs += checkMs)
      await sleep(checkMs);
    if (!existsSync(left)) return;
    const advice = isTaken ? '; choose another with --port' : '';
    throw new SystoleError('failed', `cannot listen on TCP port ${offer.port}: ${problem}${advice}`);
  } finally {
    rmSync(left, { force: true });
  }
}

/** Returns the error, or an empty text once the process listens. */
async function startServer(place: Place): Promise<string> {
  const args = ['--', process.argv[1] ?? '', '--config', place.nodeFile, 'cluster', 'serve-token'];
  const child = spawn(process.execPath, args, { detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
  child.stdin.on('error', () => undefined); // an early exit is reported below
  child.stdin.end(JSON.stringify(place));
  const [first] = (await Promise.race([once(child.stdout, 'data'), once(child, 'close')])) as readonly unknown[];
  child.stdout.destroy();
  child.unref();
  return first instanceof Buffer ? first.toString().trim() : 'the background process has exited';
}
