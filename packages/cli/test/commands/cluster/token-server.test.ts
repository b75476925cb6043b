import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  dial,
  idOf,
  type Invitation,
  newInvitation,
  redeem,
  tlsOptions,
  writeInvitation,
} from '../../../src/commands/cluster/invitation.ts';
import { newKey } from '../../../src/commands/cluster/key-file.ts';
import {
  type Admit,
  exposedLifetimeMs,
  leaveOffer,
  revokeOffers,
  serveOffers,
} from '../../../src/commands/cluster/token-server.ts';
import { freePort } from './free-port.ts';

const hour = 3_600_000;

/** A node with two single-use tokens and an invitation, each of whose clients reports that its token is exposed. */
async function inviter(lifetimeMs = hour) {
  const directory = mkdtempSync(join(tmpdir(), 'systole-token-'));
  const [nodeFile, keyFile, key] = [join(directory, 'systole.yaml'), join(directory, 'key'), newKey()];
  writeFileSync(keyFile, key);
  const port = await freePort();
  const offer = (token?: string): Invitation => {
    const invitation = newInvitation('127.0.0.1', port, lifetimeMs);
    leaveOffer(nodeFile, { ...invitation, keyFile, key, ...(token !== undefined && { token }) });
    return invitation;
  };
  const [first, second, invitation] = [offer('for the first'), offer('for the second'), offer()];
  const admit: Admit = (socket, onExposed) => {
    onExposed();
    socket.end('admitted');
    return Promise.resolve();
  };
  const finished = serveOffers({ nodeFile, port, offers: [] }, { port, host: '127.0.0.1' }, admit, Infinity);
  await expect.poll(() => readdirSync(directory).filter((name) => name.endsWith('.new'))).toEqual([]);
  onTestFinished(async () => {
    vi.useRealTimers();
    vi.restoreAllMocks();
    rmSync(directory, { recursive: true });
    await finished;
  });
  return { first, second, invitation, finished, directory, nodeFile, keyFile };
}

const use = (invitation: Invitation): Promise<string> => redeem(writeInvitation(invitation));

test('a single-use token works once, and is spent neither by a wrong secret nor by another token', async () => {
  const { first, second, directory } = await inviter();
  const files = readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'));
  expect(files.join()).not.toContain(first.secret);
  await expect(use({ ...first, secret: '00'.repeat(32) })).rejects.toThrow('join token');
  expect(await use(second)).toBe('for the second');
  expect(await use(first)).toBe('for the first');
  await expect(use(first)).rejects.toThrow('has already been used');
});

test('a node that runs as root refuses a token from an unprivileged port', async () => {
  const { first, invitation } = await inviter();
  const getuid = vi.spyOn(process, 'getuid').mockReturnValue(0);
  for (const stolen of [first, invitation]) {
    const pskCallback = () => ({ psk: Buffer.from(stolen.secret, 'hex'), identity: idOf(stolen) });
    const socket = connect({
      ...tlsOptions,
      host: stolen.host,
      port: stolen.port,
      pskCallback,
      checkServerIdentity: () => undefined,
    });
    await expect(once(socket, 'secureConnect')).rejects.toThrow(/handshake|reset|disconnected/);
  }
  getuid.mockRestore();
  expect(await use(first)).toBe('for the first');
});

test('an invitation admits several machines, but only for a short time after it was on a command line', async () => {
  const { invitation, first } = await inviter();
  vi.useFakeTimers({ toFake: ['Date'] });
  expect(await text(await dial(invitation))).toBe('admitted');
  vi.setSystemTime(Date.now() + exposedLifetimeMs - 1);
  expect(await text(await dial(invitation))).toBe('admitted');
  vi.setSystemTime(Date.now() + 1);
  await expect(dial(invitation)).rejects.toThrow(/handshake|reset|disconnected/);
  expect(await use(first)).toBe('for the first');
});

test('a new invitation revokes only the previous one, and revoking all tokens closes the port', async () => {
  const { first, second, invitation, finished, nodeFile } = await inviter();
  expect(await revokeOffers(nodeFile, invitation.port)).toBe(1);
  await expect(use(invitation)).rejects.toThrow('revoked');
  expect(await use(first)).toBe('for the first');
  expect(await revokeOffers(nodeFile)).toBe(1);
  await finished;
  await expect(use(second)).rejects.toThrow('ECONNREFUSED');
});

test('a key rotation revokes every token', async () => {
  const { first, keyFile, finished } = await inviter();
  writeFileSync(keyFile, newKey());
  await expect(use(first)).rejects.toThrow('revoked');
  await finished;
});

test('a token expires', async () => {
  const { first, finished } = await inviter(-1);
  await finished;
  await expect(use(first)).rejects.toThrow('expired');
});
