/** The host's end of the link to a bundle replica. Directory permissions protect it, so it does not use TLS. */
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { linkSocket, sharedDirectory } from './layout.ts';

/** Linux's `O_PATH`: opens a descriptor that only identifies the file. */
const onlyName = 0o10_000_000;

/**
 * Connects to a replica's socket. The container can write to the directory, so symbolic links are not followed: one
 * could point to any socket on the host. Failures are reported as the socket's `error` event.
 */
export function connectToReplica(sockets: string, node: string): Socket {
  const path = join(sharedDirectory(sockets, node), linkSocket);
  const socket = new Socket();
  try {
    const file = openSync(path, onlyName | constants.O_NOFOLLOW);
    socket.once('close', () => closeSync(file));
    if (!fstatSync(file).isSocket()) throw new Error(`${path} is not a socket`);
    return socket.connect(`/proc/self/fd/${file}`);
  } catch (error) {
    return socket.destroy(error as Error);
  }
}

export const replicaProblem = ({ code, message }: NodeJS.ErrnoException): string =>
  code === 'ENOENT' || code === 'ECONNREFUSED' ? 'no executor runs in its container' : message;
