/** Netlink notifications of changes to this machine's interfaces and addresses. */
import { constants } from 'node:os';
import { type Call, callC, ifAvailable, type Koffi, type Library, type Native } from './library.ts';

/** From <sys/socket.h> and <linux/rtnetlink.h>. */
const netlinkFamily = 16;
const rawSocket = 3 | 0o4000 | 0o2000000; // SOCK_NONBLOCK, SOCK_CLOEXEC
const linksAndAddresses = 0x1 | 0x10 | 0x100;

/**
 * Maximum number of messages read per call; more than the socket buffers. The rest of a flood is read on the next call.
 */
const messagesMax = 1024;

export interface NetworkEvents {
  /** Readable while notifications are pending. Stays open until the process exits. */
  readonly file: number;
  /**
   * Drains the socket and returns whether anything arrived. The contents are discarded: callers re-read the full state.
   */
  readonly drain: () => boolean;
}

/** Subscribes to the notifications, or returns the reason why they are unavailable. */
export const networkEvents = (): Promise<Native<NetworkEvents>> => ifAvailable(callC(openNetworkEvents));

/** @throws Error if the netlink socket cannot be opened. */
export function openNetworkEvents(c: Library, koffi: Koffi): NetworkEvents {
  const socket: Call = c.func('int socket(int, int, int)');
  const bind: Call = c.func('int bind(int, const void *, uint32_t)');
  const receive: Call = c.func('long recv(int, void *, size_t, int)');
  const file = socket(netlinkFamily, rawSocket, 0);
  const address = new Uint32Array([netlinkFamily, 0, linksAndAddresses]);
  if (file < 0 || bind(file, address, address.byteLength) < 0)
    throw new Error('cannot subscribe to address changes through netlink');
  const beginning = new Uint8Array(16);
  // Lost messages (ENOBUFS) also indicate a change.
  const take = (): boolean =>
    receive(file, beginning, beginning.length, 0) >= 0 || koffi.errno() !== constants.errno.EAGAIN;
  return {
    file,
    drain: () => {
      let count = 0;
      while (count < messagesMax && take()) count += 1;
      return count > 0;
    },
  };
}
