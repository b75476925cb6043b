/** The TCP port on which a remote node accepts connections from members that have its key. */
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { ClusterKey } from '@systole/messaging';
import { busyTimeoutMs } from '@systole/remote/protocol';
import { keyLines, writeKeyRing } from '../../configuration/key-file.ts';
import type { Logger } from '@systole/linux/system/log';
import type { Executor } from './executor.ts';
import type { RemoteSettings } from './remote-file.ts';
import { identityOf, tlsOptions } from './remote-tls.ts';

/** `known` has the keys from the node's key file. @throws if the port is in use. */
export async function listenForMembers(
  executor: Executor,
  { cluster, node, address, port, key: keyFile }: RemoteSettings,
  known: readonly ClusterKey[],
  log: Logger,
): Promise<Server> {
  let keys = known;
  /**
   * Stores the keys sent after a cluster key rotation. Old and new are both accepted until the member withdraws the old
   * one.
   */
  const storeKeys = async (received: Keys['keys']): Promise<void> => {
    const next = received.map(({ id, primary, key }): ClusterKey => ({ id, primary, key: Buffer.from(key, 'hex') }));
    if (next.length === 0 || keyLines(next).join() === keyLines(keys).join()) return;
    try {
      await writeKeyRing(keyFile, { keys: next });
      keys = next;
      log.info({ event: 'key.changed' }, 'this node has received the new cluster key');
    } catch (error) {
      log.error({ event: 'key.failed', err: error }, 'could not write the new key: copy the key file manually');
    }
  };
  const intercept = (message: unknown): boolean => {
    if (!isKeys(message)) return false;
    void storeKeys(message.keys);
    return true;
  };
  const pskCallback = (_socket: TLSSocket, identity: string): Uint8Array | null =>
    keys.find(({ id }) => identityOf(cluster, node, id) === identity)?.key ?? null;
  const server = createServer({ ...tlsOptions, handshakeTimeout: busyTimeoutMs, pskCallback }, (socket) =>
    executor.accept(socket, intercept),
  );
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    log.warn(
      { event: 'link.refused', from: socket.remoteAddress, code: error.code },
      'TLS handshake failed: the peer may have a different key',
    );
    socket.destroy(); // Node.js keeps it open after a handshake timeout, and it counts toward maxConnections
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

/** Recognizes a key update. The member's host sends it, because its node logic has no access to derived keys. */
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
