/** The host's end of the link to a replica of a bundle. The folder's rights guard it, so it has no TLS. */
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { linkSocket, sharedFolder } from './layout.ts';

/** Linux's `O_PATH`: a descriptor that only names a file. */
const onlyName = 0o10_000_000;

/**
 * The container writes that folder, so a symbolic link in it is not followed: it could lead to any socket of the host. What goes
 * wrong is the socket's `error`.
 */
export function connectToReplica(sockets: string, node: string): Socket {
  const path = join(sharedFolder(sockets, node), linkSocket);
  const socket = new Socket();
  try {
    const file = openSync(path, onlyName | constants.O_NOFOLLOW);
    socket.once('close', () => closeSync(file));
    if (!fstatSync(file).isSocket()) throw new Error(`${path} is no socket`);
    return socket.connect(`/proc/self/fd/${file}`);
  } catch (error) {
    return socket.destroy(error as Error);
  }
}

export const replicaProblem = ({ code, message }: NodeJS.ErrnoException): string =>
  code === 'ENOENT' || code === 'ECONNREFUSED' ? 'no executor runs in its container' : message;
