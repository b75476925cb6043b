/** The C library's socket functions, for the kinds of socket that Node lacks. */
import { getSystemErrorName } from 'node:util';
import { type Call, type Koffi, type Library } from './library.ts';

/** From <sys/socket.h>: SOCK_NONBLOCK and SOCK_CLOEXEC, and SOL_SOCKET. */
export const socketFlags = 0o4000 | 0o2000000;
export const socketLevel = 1;

/** Maximum number of packets read per call, so that a flood cannot block the thread. */
export const packetsMax = 256;

interface SocketCalls extends Readonly<Record<'socket' | 'bind' | 'setOption' | 'sendTo' | 'receive', Call>> {
  /** Returns the result of a call. @throws Error with the system's error code if the call has failed. */
  readonly must: (result: number, what: string) => number;
}

export function declareSocketCalls(c: Library, koffi: Koffi): SocketCalls {
  return {
    socket: c.func('int socket(int, int, int)'),
    bind: c.func('int bind(int, const void *, uint32_t)'),
    setOption: c.func('int setsockopt(int, int, int, const void *, uint32_t)'),
    sendTo: c.func('long sendto(int, const void *, size_t, int, const void *, uint32_t)'),
    receive: c.func('long recv(int, void *, size_t, int)'),
    must: (result, what) => {
      if (result >= 0) return result;
      const code = getSystemErrorName(-koffi.errno());
      throw Object.assign(new Error(`${what}: ${code}`), { code });
    },
  };
}

/** A `sockaddr_in` or `sockaddr_in6` without a port, for an address of 4 or 16 bytes. It begins with the family. */
export function ipSocketAddress(address: Uint8Array): Buffer {
  const [family, bytes, offset] = address.length === 4 ? [2, 16, 4] : [10, 28, 8];
  const result = Buffer.alloc(bytes);
  result.writeUint16LE(family);
  result.set(address, offset);
  return result;
}
