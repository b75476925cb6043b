/** The kernel's word that links or addresses of this machine have changed (netlink), through the optional package koffi. */
import { constants } from 'node:os';
import { type Call, callC, type Koffi, type Library, mustBeUsualLayout, type Native } from './library.ts';

/** From <sys/socket.h> and <linux/rtnetlink.h>. */
const netlinkFamily = 16;
const rawSocket = 3 | 0o4000 | 0o2000000; // does not wait, and is closed in children
const linksAndAddresses = 0x1 | 0x10 | 0x100;

/** More than the socket holds; the rest of a flood is news at the next time. */
const messagesMax = 1024;

export interface NetworkNews {
  /** Can be read while there is news. It stays open until the program ends. */
  readonly file: number;
  /** Whether there has been any since the last time. What it says is read elsewhere, all of it at once. */
  readonly hasCome: () => boolean;
}

/** This news from now on, or why it is not to be had here. */
export const networkNews = (): Promise<Native<NetworkNews>> => callC(openNetworkNews);

/** @throws Error where there is no such socket. */
export function openNetworkNews(c: Library, koffi: Koffi): NetworkNews {
  mustBeUsualLayout(koffi);
  const socket: Call = c.func('int socket(int, int, int)');
  const bind: Call = c.func('int bind(int, const void *, uint32_t)');
  const receive: Call = c.func('long recv(int, void *, size_t, int)');
  const file = socket(netlinkFamily, rawSocket, 0);
  const address = new Uint32Array([netlinkFamily, 0, linksAndAddresses]);
  if (file < 0 || bind(file, address, address.byteLength) < 0) throw new Error('the system gives no news of addresses');
  const beginning = new Uint8Array(16);
  // Messages that were lost (ENOBUFS) are news too.
  const take = (): boolean =>
    receive(file, beginning, beginning.length, 0) >= 0 || koffi.errno() !== constants.errno.EAGAIN;
  return {
    file,
    hasCome: () => {
      let count = 0;
      while (count < messagesMax && take()) count += 1;
      return count > 0;
    },
  };
}
