/** Where a remote node hears members: a TCP port, for those who have its key. */
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { ClusterKey } from '@systole/messaging';
import { keyLines, writeKeyRing } from '../../configuration/key-file.ts';
import type { Logger } from '@systole/linux/system/log';
import type { Executor } from './executor.ts';
import type { RemoteSettings } from './remote-file.ts';
import { identityOf, tlsOptions } from './remote-tls.ts';

/** `known`: the keys in its file. @throws where the port is taken. */
export async function listenForMembers(
  executor: Executor,
  { cluster, node, address, port, key: keyFile }: RemoteSettings,
  known: readonly ClusterKey[],
  log: Logger,
): Promise<Server> {
  let keys = known;
  /** The cluster has changed its key, and this node's with it. Both count until a link with the new one has stood. */
  const takeKeys = async (told: Keys['keys']): Promise<void> => {
    const next = told.map(({ id, primary, key }): ClusterKey => ({ id, primary, key: Buffer.from(key, 'hex') }));
    if (next.length === 0 || keyLines(next).join() === keyLines(keys).join()) return;
    try {
      await writeKeyRing(keyFile, { keys: next });
      keys = next;
      log.info({ event: 'key.changed' }, 'this node has the new key of the cluster');
    } catch (error) {
      log.error({ event: 'key.failed', err: error }, 'the new key could not be written: copy the file by hand');
    }
  };
  const intercept = (message: unknown): boolean => {
    if (!isKeys(message)) return false;
    void takeKeys(message.keys);
    return true;
  };
  const pskCallback = (_socket: TLSSocket, identity: string): Uint8Array | null =>
    keys.find(({ id }) => identityOf(cluster, node, id) === identity)?.key ?? null;
  const server = createServer({ ...tlsOptions, handshakeTimeout: 3000, pskCallback }, (socket) =>
    executor.accept(socket, intercept),
  );
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    log.warn({ event: 'link.refused', from: socket.remoteAddress, code: error.code }, 'a handshake failed: other key?');
  });
  server.maxConnections = 256;
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, address, resolve);
  });
  return server;
}

interface Keys {
  readonly type: 'keys';
  readonly keys: readonly { readonly id: number; readonly primary: boolean; readonly key: string }[];
}

/** Told by a member's host, and not by its node, which knows no keys of others. */
const isKeys = (message: unknown): message is Keys =>
  typeof message === 'object' &&
  message !== null &&
  'type' in message &&
  message.type === 'keys' &&
  'keys' in message &&
  Array.isArray(message.keys) &&
  message.keys.every(
    (one: { id?: unknown; key?: unknown }) =>
      Number.isInteger(one.id) && typeof one.key === 'string' && /^[0-9a-f]{64}$/.test(one.key),
  );
