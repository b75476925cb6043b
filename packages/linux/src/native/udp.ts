/**
 * Many datagrams with one call of the kernel, through the optional package koffi. Node sends and reads them one by one, at 6
 * to 7 µs each; together they take 1 to 2. IPv4 only: other links use Node's own way, and so does a system without koffi.
 *
 * Datagrams of one size to one address leave as one large one that the kernel, or the card, cuts (UDP_SEGMENT): what is on
 * the wire is the same. The option is set for that call only, so that whatever else is sent on the socket stays whole.
 *
 * Beside each socket may stand a second one for datagrams that can wait (`datagram-sorting.ts`). The kernel notes when each
 * of those came.
 */
import { isIPv4 } from 'node:net';
import { getSystemErrorName } from 'node:util';
import { type Address, byteSource } from '@systole/messaging';
import { declareSorting } from './datagram-sorting.ts';
import { type Call, callC, type Koffi, type Library, mustBeUsualLayout, type Native } from './library.ts';

/** From <sys/socket.h>, <netinet/in.h> and <netinet/udp.h> of Linux. */
const inet = 2;
const datagramSocket = 2 | 0o4000 | 0o2000000; // does not wait, and is closed in children
const socketLevel = 1;
const reuseAddress = 2;
const udpLevel = 17;
const segment = 103;
const receiveBuffer = 8;
const noteArrival = 35;
const doNotWait = 0x40;

/** One call reads so many. */
export const batchDatagrams = 32;
const datagramBytesMax = 65_536;
/** The kernel cuts one into at most so many, and takes no more bytes at once. */
const segmentsMax = 64;
const segmentedBytesMax = 65_507;
/** What the kernel keeps of datagrams that can wait: a second's of 32 nodes on a thread that stands still. */
const asideBytes = 1024 * 1024;
const noteBytes = 32;
/** Addresses that are remembered both as text and as the kernel has them; only a flood has more. */
const addressesMax = 256;

interface ReceivedDatagram {
  readonly from: Address;
  readonly bytes: Uint8Array;
  /** By the wall clock; only of datagrams that could wait. */
  readonly arrivedAt?: number;
}

export interface NativeUdp {
  /**
   * Makes a socket on an IPv4 address and has Node take it over, which closes it from then on; answers with its number.
   * @throws Error with the system's code, as Node does.
   */
  readonly open: (address: string, port: number, isShared: boolean, takeOver: (socket: number) => unknown) => number;
  /**
   * Makes a socket that nobody waits for, beside one of `open` or of Node on the same address: what can wait comes there from
   * now on. Undefined: this kernel does not do that, and the first socket gets everything.
   */
  readonly openAside: (first: number, address: string, port: number, isGroup: boolean) => number | undefined;
  /** Only for those of `openAside`. */
  readonly closeAside: (socket: number) => void;
  /** Sends datagrams; answers how many have gone before one that would not: none, unless it is an IPv4 address. */
  readonly send: (socket: number, datagrams: readonly Uint8Array[], to: Address) => number;
  /** Some of those that wait. */
  readonly receive: (socket: number) => readonly ReceivedDatagram[];
}

let loading: Promise<Native<NativeUdp>> | undefined;

/** These calls, declared once for all links, or why they are not to be had here. */
export const nativeUdp = (): Promise<Native<NativeUdp>> => (loading ??= callC(declareUdp));

function socketAddress(host: string, port: number): Uint8Array {
  const bytes = new Uint8Array(16);
  new Uint16Array(bytes.buffer, 0, 1)[0] = inet;
  bytes[2] = port >>> 8;
  bytes[3] = port;
  bytes.set(host.split('.').map(Number), 4);
  return bytes;
}

function declareUdp(c: Library, koffi: Koffi): NativeUdp {
  mustBeUsualLayout(koffi);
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

  // What recvmmsg fills, in one piece of memory, since the collector does not see that its parts point to each other: room
  // for each datagram, then for each sender, then for each datagram a piece (struct iovec), the kernel's note of when it came
  // (struct cmsghdr, struct timespec) and a header (struct mmsghdr).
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
  /** So many headers have the lengths that the kernel wrote, and not those of their room. */
  let filled = batchDatagrams;
  const arrivedBytes = byteSource(); // forgotten as soon as they are opened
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

  const together = new Uint8Array(segmentedBytesMax);
  /** Sends datagrams from `start` on that may leave as one, or else one by one; answers how many have gone. */
  const sendRun = (fd: number, datagrams: readonly Uint8Array[], start: number, to: Uint8Array): number => {
    const size = (datagrams[start] as Uint8Array).length;
    let end = start;
    let length = 0;
    while (end < datagrams.length && end - start < segmentsMax) {
      const next = datagrams[end] as Uint8Array;
      // An empty one would leave no trace.
      if (next.length > size || next.length === 0 || length + next.length > segmentedBytesMax) break;
      together.set(next, length);
      length += next.length;
      end += 1;
      if (next.length < size) break;
    }
    if (end - start > 1) {
      const isSent = set(fd, udpLevel, segment, size) && sendTo(fd, together, length, 0, to, to.length) === length;
      set(fd, udpLevel, segment, 0);
      if (isSent) return end - start;
    }
    let sent = start;
    do {
      const one = datagrams[sent] as Uint8Array;
      if (sendTo(fd, one, one.length, 0, to, to.length) !== one.length) break;
      sent += 1;
    } while (sent < end);
    return sent - start;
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
      // Node lets other programs share whatever it takes over.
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
    send: (fd, datagrams, address) => {
      const to = receiverAt(address);
      if (to === undefined) return 0;
      let sent = 0;
      while (sent < datagrams.length) {
        const more = sendRun(fd, datagrams, sent, to);
        if (more === 0) break;
        sent += more;
      }
      return sent;
    },
    receive: (fd) => {
      // Nothing is lost with an error here: a socket without a peer of its own has none but that it is empty.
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
