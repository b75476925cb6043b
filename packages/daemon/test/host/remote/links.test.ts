/** Connects a member's dialer to a remote node's executor over real local sockets. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { createServer as createTls, type Server, type TLSSocket } from 'node:tls';
import { remoteKey } from '@systole/messaging';
import { afterEach, expect, test } from 'vitest';
import { RemoteDialer } from '../../../src/host/remote/remote-dialer.ts';
import { identityOf, readFrames, sendFrame, tlsOptions } from '../../../src/host/remote/remote-tls.ts';

const cluster = { id: 3, key: new Uint8Array(32).fill(5), primary: true };
const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

const portOf = async (server: Pick<Server, 'listen' | 'address' | 'close'>): Promise<number> => {
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  closing.push(() => server.close());
  return (server.address() as AddressInfo).port;
};

/** Starts a listener that answers every probe. */
const remote = (node: string, key = remoteKey(cluster, 'web', node)): Promise<number> => {
  const pskCallback = (_: TLSSocket, identity: string) =>
    identity === identityOf('web', node, key.id) ? key.key : null;
  const server = createTls({ ...tlsOptions, pskCallback }, (socket) => {
    closing.push(() => socket.destroy());
    socket.on('error', () => undefined);
    const answer = (message: unknown): void => {
      if ((message as { readonly type: string }).type === 'look')
        sendFrame(socket, { type: 'held', by: 'n2', term: '1.2', heardMs: 7 });
    };
    readFrames(socket, answer, () => socket.destroy());
  });
  return portOf(server);
};

const dialer = (): RemoteDialer => {
  const one = new RemoteDialer('web', [cluster], '/nowhere', () => undefined);
  closing.push(() => one.close());
  return one;
};

test('a node with the correct key is reachable and reports its holder', async () => {
  const port = await remote('r1');

  expect(await dialer().probe({ node: 'r1', server: '127.0.0.1', port })).toMatchObject({ holder: 'n2', heardMs: 7 });
});

test('a busy executor is reported as accepted before the TLS handshake, and its socket is closed on request', async () => {
  const silent = createServer();
  const port = await portOf(silent as unknown as Server);
  const first = Promise.withResolvers<object>();
  const one = new RemoteDialer('web', [cluster], '/nowhere', first.resolve);
  closing.push(() => one.close());
  const connection = once(silent, 'connection');

  one.do({ type: 'dialRemote', link: 1, node: 'r1', server: '127.0.0.1', port });

  expect(await first.promise).toEqual({ type: 'remoteAccepted', link: 1 });
  const [socket] = (await connection) as [Socket];
  one.do({ type: 'closeRemote', link: 1 });
  await once(socket.resume(), 'close');
});

test('errors include a remedy', async () => {
  const other = await remote('r1', { id: 3, key: new Uint8Array(32).fill(9), primary: true });
  const stranger = await remote('r9');
  const ssh = await portOf(createServer((socket) => socket.end('SSH-2.0-OpenSSH\r\n')) as unknown as Server);
  const probe = async (port: number) => (await dialer().probe({ node: 'r1', server: '127.0.0.1', port })).problem;

  expect(await probe(other)).toBe('r1 has a different key: run systole remote key r1, then copy the file to it');
  expect(await probe(stranger)).toBe(`127.0.0.1:${stranger} does not know r1 of this cluster with key 3`);
  expect(await probe(ssh)).toBe(`127.0.0.1:${ssh} is not a systole-remote service`);
  closing.splice(0).forEach((close) => close());
  expect(await probe(ssh)).toBe('connection refused');
});
