/** Reads the user id of a Unix socket's peer with SO_PEERCRED, which Node does not expose. */
import type { Socket } from 'node:net';
import { callC } from './library.ts';

/** From <asm-generic/socket.h>. `struct ucred` holds the pid, uid and gid, four bytes each. */
const solSocket = 1;
const soPeerCred = 17;
const ucredBytes = 12;

/** Returns undefined if the socket is closed or has no peer credentials. */
export type ReadUid = (socket: Socket) => number | undefined;

export const peerUid = (): Promise<ReadUid> =>
  callC((c) => {
    const getOption = c.func('int getsockopt(int, int, int, void *, void *)');
    return (socket) => {
      const fd = (socket as unknown as { readonly _handle?: { readonly fd?: number } })._handle?.fd;
      if (fd === undefined || fd < 0) return undefined;
      const credentials = new Int32Array(ucredBytes / 4);
      const length = new Int32Array([ucredBytes]);
      const result: unknown = getOption(fd, solSocket, soPeerCred, credentials, length);
      return result === 0 && length[0] === ucredBytes && credentials[1] !== undefined
        ? credentials[1] >>> 0
        : undefined;
    };
  });
