/**
 * The inviting node's side of join tokens. All tokens on one port share a server, which `token-listener.ts` starts for a connection.
 * It gives the cluster key to the first client of a single-use token, and to each client of the token of `cluster init`. For an
 * invitation, it adds one machine after another (`enrollment.ts`).
 *
 * A command leaves a new token in a private file. The server takes it from there, and the secret then stays in memory. The
 * token is valid while its marker file exists, until it expires or the cluster key changes.
 */
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { basename, dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer, type TLSSocket } from 'node:tls';
import { ignoringCodes, isJson, SystoleError } from '@systole/kernel';
import {
  connectionTimeoutMs,
  firstUnprivilegedPort,
  idOf,
  type Invitation,
  serverStartMs,
  tlsOptions,
} from './invitation.ts';
import { listenerDescriptor, startListener, stateDescriptor, wake, wakeOnConnection } from './token-listener.ts';

/** How often a running server looks for new and revoked tokens. */
const checkMs = 200;
/** A server exits after this many checks without a connection. Between two checks, it accepts those that are waiting. */
const idleChecks = 2;
/** How long a listener without valid tokens may take to release its port. */
const releaseMs = 5000;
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

/** What one run of the server passes to the next. */
export interface ServerState {
  readonly nodeFile: string;
  readonly port: number;
  readonly offers: readonly Offer[];
}

/** The content of a marker file. */
type Marker = Pick<Invitation, 'host' | 'port' | 'expiresAt'>;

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
  const revoked = markers.flatMap((path) => {
    const text = textOf(path) ?? '';
    return isJson(text) ? [JSON.parse(text) as Marker] : [];
  });
  for (const path of markers) rmSync(path, { force: true });
  await Promise.all(revoked.map((marker) => wake(marker, serverStartMs)));
  // The port is free when the command returns.
  if (revoked.length > 0) await sleep(5 * checkMs);
  return revoked.filter(({ expiresAt }) => Date.parse(expiresAt) > Date.now()).length;
}

/** Leaves a token for the server, and returns the file's path. */
export function leaveOffer(nodeFile: string, offer: Offer): string {
  const path = markerOf(nodeFile, offer);
  writeFileSync(`${path}.tmp`, JSON.stringify(offer), { mode: 0o600, flag: 'wx' });
  renameSync(`${path}.tmp`, `${path}.new`);
  return `${path}.new`;
}

/** Serves one client of an invitation, and must not reject. It calls `onExposed` if other users could read the client's token. */
export type Admit = (socket: TLSSocket, onExposed: () => void) => Promise<void>;

/** Serves connections until there is none for a moment, or no token is left. Returns the tokens that are still valid. */
export async function serveOffers(
  { nodeFile, port, offers: earlier }: ServerState,
  listener: { readonly fd: number } | { readonly port: number; readonly host: string },
  admit: Admit,
  idleChecksMax = idleChecks,
): Promise<readonly Offer[]> {
  const offers = new Map(earlier.map((offer) => [idOf(offer), offer]));
  const keep = (offer: Offer): void => {
    offers.set(idOf(offer), offer);
    const marker: Marker = { host: offer.host, port, expiresAt: offer.expiresAt };
    writeFileSync(markerOf(nodeFile, offer), JSON.stringify(marker));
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
  /** Counts the connections and the admissions. An admission may have to remove a machine that has disconnected. */
  let busy = 0;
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
    busy += 1;
    queue = queue
      .then(() => (open(id) === undefined ? void socket.destroy() : admit(socket, () => shorten(id))))
      .finally(() => (busy -= 1));
  });
  server.on('tlsClientError', (_, socket) => socket.destroy());
  server.on('connection', (socket: Socket) => {
    busy += 1;
    socket.on('close', () => (busy -= 1));
    refresh();
  });

  const refresh = (): void => {
    const waiting = ignoringCodes(['ENOENT'], () => filesWith(prefixOf(nodeFile, port))) ?? [];
    for (const path of waiting.filter((one) => one.endsWith('.new'))) {
      const text = textOf(path);
      if (text !== undefined) keep(JSON.parse(text) as Offer);
      rmSync(path, { force: true });
    }
    for (const offer of offers.values()) if (!isValid(offer)) drop(offer);
  };
  await once(server.listen(listener), 'listening');
  refresh();
  for (let idle = 0; offers.size > 0 && idle < idleChecksMax; idle = busy > 0 ? 0 : idle + 1) {
    await sleep(checkMs);
    refresh();
  }
  await once(server.close(), 'close');
  await queue;
  return [...offers.values()];
}

/** The hidden command `cluster serve-token`. It reads the state, and prints the next one unless no token is left. */
export async function serveFromInput(admit: Admit): Promise<void> {
  const state = JSON.parse(await readAll(process.stdin)) as ServerState;
  await wakeOnConnection();
  const offers = await serveOffers(state, { fd: listenerDescriptor }, admit);
  if (offers.length > 0) writeFileSync(stateDescriptor, JSON.stringify({ ...state, offers }));
}

/** Makes a token valid: starts a listener, unless one already has the port. */
export async function startOffer(file: string, offer: Offer): Promise<void> {
  const nodeFile = resolve(file);
  const left = leaveOffer(nodeFile, offer);
  const state: ServerState = { nodeFile, port: offer.port, offers: [] };
  const server = [process.execPath, '--', process.argv[1] ?? '', '--config', nodeFile, 'cluster', 'serve-token'];
  // Over Corosync, the token has this machine's name, which may resolve to a loopback address here.
  const address = { port: offer.port, ...(offer.isOverCorosync !== true && { host: offer.host }) };
  const listen = (): Promise<NodeJS.ErrnoException | undefined> =>
    startListener(address, server, JSON.stringify(state)).then(
      () => undefined,
      (error: unknown) => error as Error,
    );
  try {
    let error = await listen();
    const isTaken = (): boolean => error?.code === 'EADDRINUSE';
    if (isTaken()) await wake(offer, serverStartMs);
    const beganMs = performance.now();
    const limitMs = (): number => (error === undefined ? serverStartMs : isTaken() ? releaseMs : 0);
    while (existsSync(left) && performance.now() - beganMs < limitMs()) {
      await sleep(checkMs);
      // The listener that had the port exits if it has no valid token.
      if (isTaken() && existsSync(left)) error = await listen();
    }
    if (!existsSync(left)) return;
    const problem = error?.message ?? 'the background process has not started';
    const advice = isTaken() ? '; choose another with --port' : '';
    throw new SystoleError('failed', `cannot listen on TCP port ${offer.port}: ${problem}${advice}`);
  } finally {
    rmSync(left, { force: true });
  }
}
