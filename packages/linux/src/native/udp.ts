/**
 * The socket calls that Node lacks for an idle node's heartbeats. IPv6 links use Node's sockets.
 *
 * Each socket can have a companion socket for non-urgent datagrams (`datagram-sorting.ts`), whose arrival times the
 * kernel records.
 */
import { isIPv4 } from 'node:net';
import { getSystemErrorName } from 'node:util';
import { type Address, byteSource } from '@systole/messaging';
import { declareSorting } from './datagram-sorting.ts';
import { type Call, callC, type Koffi, type Library } from './library.ts';

/** From <sys/socket.h>, <netinet/in.h> and <netinet/udp.h> of Linux. */
const inet = 2;
const datagramSocket = 2 | 0o4000 | 0o2000000; // SOCK_NONBLOCK, SOCK_CLOEXEC
const socketLevel = 1;
const reuseAddress = 2;
const receiveBuffer = 8;
const noteArrival = 35;
const doNotWait = 0x40;

/** Maximum number of datagrams per `recvmmsg` call. */
export const batchDatagrams = 32;
const datagramBytesMax = 65_536;
/**
 * Receive buffer for non-urgent datagrams: enough for one second of traffic from 32 nodes while the thread is stalled.
 */
const asideBytes = 1024 * 1024;
const noteBytes = 32;
/** Size of the caches that convert between text and binary addresses. Only a flood exceeds it. */
const addressesMax = 256;

interface ReceivedDatagram {
  readonly from: Address;
  readonly bytes: Uint8Array;
  /** Wall-clock arrival time. Present only for non-urgent datagrams. */
  readonly arrivedAt?: number;
}

export interface NativeUdp {
  /**
   * Binds an IPv4 socket, hands its ownership to Node through `takeOver`, and returns its file descriptor. @throws
   * Error with the system's error code, as Node does.
   */
  readonly open: (address: string, port: number, isShared: boolean, takeOver: (socket: number) => unknown) => number;
  /**
   * Opens the companion socket that receives the non-urgent datagrams for the same address as `first`. Returns
   * undefined if the kernel does not support that, in which case `first` receives everything.
   */
  readonly openAside: (first: number, address: string, port: number, isGroup: boolean) => number | undefined;
  /** Closes a socket returned by `openAside`. */
  readonly closeAside: (socket: number) => void;
  /** Returns false if the datagram was not sent, or if the address is not IPv4. */
  readonly send: (socket: number, bytes: Uint8Array, to: Address) => boolean;
  /** Returns up to `batchDatagrams` pending datagrams. */
  readonly receive: (socket: number) => readonly ReceivedDatagram[];
}

let loading: Promise<NativeUdp> | undefined;

/** Returns the calls, which all links share. */
export const nativeUdp = (): Promise<NativeUdp> => (loading ??= callC(declareUdp));

function socketAddress(host: string, port: number): Uint8Array {
  const bytes = new Uint8Array(16);
  new Uint16Array(bytes.buffer, 0, 1)[0] = inet;
  bytes[2] = port >>> 8;
  bytes[3] = port;
  bytes.set(host.split('.').map(Number), 4);
  return bytes;
}

function declareUdp(c: Library, koffi: Koffi): NativeUdp {
  const socket: Call = c.func('int socket(int, int, int)');
  const close: Call = c.func('int close(int)');
  const bind: Call = c.func('int bind(int, const void *, uint32_t)');
  const setOption: Call = c.func('int setsockopt(int, int, int, const void *, uint32_t)');
  const sendTo: Call = c.func('long sendto(int, const void *, size_t, int, const void *, uint32_t)');
  const receiveMany: Call = c.func('int recvmmsg(int, void *, uint32_t, int, void *)');

  const sorting = declareSorting(c, koffi);
  const option = new Int32Array(1);
  const set = (fd: number, level: number, name: number, value: number): boolean => {
    option[0] = value;
    return setOption(fd, level, name, option, 4) === 0;
  };

  // All buffers for recvmmsg are in one allocation, because the garbage collector cannot see the pointers between them.
  // The layout is: payloads, sender addresses, struct iovec entries, arrival timestamps (struct cmsghdr, struct
  // timespec), and struct mmsghdr entries.
  const sendersAt = batchDatagrams * datagramBytesMax;
  const piecesAt = sendersAt + batchDatagrams * 16;
  const notesAt = piecesAt + batchDatagrams * 16;
  const headersAt = notesAt + batchDatagrams * noteBytes;
  const room = new Uint8Array(headersAt + batchDatagrams * 64);
  const senders = room.subarray(sendersAt, piecesAt);
  const senderWords = new Uint32Array(room.buffer, sendersAt);
  const headers = room.subarray(headersAt);
  const headerWords = new Uint32Array(room.buffer, headersAt);
  const begin: bigint = koffi.address(room);
  for (let index = 0; index < batchDatagrams; index++) {
    const piece = new BigUint64Array(room.buffer, piecesAt + 16 * index, 2);
    piece[0] = begin + BigInt(index * datagramBytesMax);
    piece[1] = BigInt(datagramBytesMax);
    const header = new BigUint64Array(room.buffer, headersAt + 64 * index, 8);
    header[0] = begin + BigInt(sendersAt + 16 * index);
    header[2] = begin + BigInt(piecesAt + 16 * index);
    header[3] = 1n;
    header[4] = begin + BigInt(notesAt + noteBytes * index);
  }
  const notes = new BigInt64Array(room.buffer, notesAt, (batchDatagrams * noteBytes) / 8);
  const arrivalAt = (index: number): number => {
    const at = (index * noteBytes) / 8 + 2;
    return Number(notes[at]) * 1000 + Number(notes[at + 1]) / 1e6;
  };
  /** Number of headers whose length fields the kernel has overwritten and that must be reset before the next call. */
  let filled = batchDatagrams;
  const arrivedBytes = byteSource(); // short-lived: discarded after decryption
  const known = new Map<number, Address>();
  const senderAt = (index: number): Address => {
    const at = 16 * index;
    const port = ((senders[at + 2] as number) << 8) | (senders[at + 3] as number);
    const key = (senderWords[4 * index + 1] as number) * 65_536 + port;
    let address = known.get(key);
    if (address === undefined) {
      if (known.size >= addressesMax) known.clear();
      address = { host: senders.subarray(at + 4, at + 8).join('.'), port };
      known.set(key, address);
    }
    return address;
  };

  const receivers = new Map<string, { readonly port: number; readonly bytes: Uint8Array }>();
  const receiverAt = ({ host, port }: Address): Uint8Array | undefined => {
    let receiver = receivers.get(host);
    if (receiver?.port !== port) {
      if (!isIPv4(host)) return undefined;
      if (receivers.size >= addressesMax) receivers.clear();
      receiver = { port, bytes: socketAddress(host, port) };
      receivers.set(host, receiver);
    }
    return receiver.bytes;
  };

  return {
    open: (address, port, isShared, takeOver) => {
      const failure = (call: string): Error => {
        const code = getSystemErrorName(-koffi.errno());
        return Object.assign(new Error(`${call} ${code} ${address}:${port}`), { code });
      };
      const fd = socket(inet, datagramSocket, 0);
      if (fd < 0) throw failure('socket');
      try {
        if (isShared) set(fd, socketLevel, reuseAddress, 1);
        const own = socketAddress(address, port);
        if (bind(fd, own, own.length) !== 0) throw failure('bind');
        takeOver(fd);
      } catch (error) {
        close(fd);
        throw error;
      }
      // Node sets SO_REUSEADDR on any socket that it takes over.
      if (!isShared) set(fd, socketLevel, reuseAddress, 0);
      return fd;
    },
    openAside: (first, address, port, isGroup) => {
      const fd = socket(inet, datagramSocket, 0);
      if (fd < 0) return undefined;
      const own = socketAddress(address, port);
      const isReady =
        (isGroup ? set(fd, socketLevel, reuseAddress, 1) : sorting.share(first) && sorting.share(fd)) &&
        set(fd, socketLevel, noteArrival, 1) &&
        set(fd, socketLevel, receiveBuffer, asideBytes) &&
        bind(fd, own, own.length) === 0 &&
        (isGroup ? sorting.sortGroup(first, fd) : sorting.sortShared(fd));
      if (isReady) return fd;
      close(fd);
      return undefined;
    },
    closeAside: (fd) => void close(fd),
    send: (fd, bytes, address) => {
      const to = receiverAt(address);
      return to !== undefined && sendTo(fd, bytes, bytes.length, 0, to, to.length) === bytes.length;
    },
    receive: (fd) => {
      // Errors can be ignored here: on an unconnected socket, the only one is that no datagram is pending.
      for (let index = 0; index < filled; index++) {
        headerWords[16 * index + 2] = 16;
        headerWords[16 * index + 10] = noteBytes;
      }
      const count = receiveMany(fd, headers, batchDatagrams, doNotWait, null);
      filled = count;
      const received: ReceivedDatagram[] = [];
      for (let index = 0; index < count; index++) {
        const at = index * datagramBytesMax;
        const length = headerWords[16 * index + 14] as number;
        const bytes = arrivedBytes(length);
        bytes.set(room.subarray(at, at + length));
        const isNoted = headerWords[16 * index + 10] === noteBytes;
        const from = senderAt(index);
        received.push(isNoted ? { from, bytes, arrivedAt: arrivalAt(index) } : { from, bytes });
      }
      return received;
    },
  };
}
