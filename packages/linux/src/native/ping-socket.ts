/** Sends ICMP echo requests on raw sockets, which Node lacks. Requires `CAP_NET_RAW`. */
import { randomBytes } from 'node:crypto';
import { closeSync } from 'node:fs';
import { callC, type Koffi, type Library } from './library.ts';
import { declareSocketCalls, ipSocketAddress, packetsMax, socketFlags, socketLevel } from './socket-calls.ts';

/** From <sys/socket.h>, <netinet/in.h>, RFC 792 and RFC 4443. */
const families = {
  4: { domain: 2, protocol: 1, request: 8, reply: 0 },
  6: { domain: 10, protocol: 58, request: 128, reply: 129 },
} as const;
const rawSocket = 3 | socketFlags;
const bindToDevice = 25;

interface Ping {
  readonly isAnswered: () => boolean;
  readonly close: () => void;
}

/** Sends one request through the interface. `address` has 4 or 16 bytes. @throws Error with the system's error code. */
export type SendPing = (address: Uint8Array, interfaceName: string) => Ping;

export const pingSockets = (): Promise<SendPing> => callC(declarePing);

/** The Internet checksum (RFC 1071). */
export function checksum(bytes: readonly number[]): number {
  let sum = 0;
  for (const [index, byte] of bytes.entries()) sum += index % 2 === 0 ? byte << 8 : byte;
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

function declarePing(c: Library, koffi: Koffi): SendPing {
  const { socket, setOption, sendTo, receive, must } = declareSocketCalls(c, koffi);

  return (address, interfaceName) => {
    const family = families[address.length === 4 ? 4 : 6];
    // The identifier, the sequence number and the data, which the reply repeats.
    const token = randomBytes(12);
    const request = Buffer.from([family.request, 0, 0, 0, ...token]);
    request.writeUint16BE(checksum([...request]), 2); // the kernel replaces it for IPv6
    const to = ipSocketAddress(address);
    const fd = must(socket(family.domain, rawSocket, family.protocol), 'cannot open an ICMP socket');
    try {
      const name = Buffer.from(`${interfaceName}\0`);
      must(setOption(fd, socketLevel, bindToDevice, name, name.length), 'cannot bind the ICMP socket');
      must(sendTo(fd, request, request.length, 0, to, to.length), 'cannot send a ping');
    } catch (error) {
      closeSync(fd);
      throw error;
    }
    const room = Buffer.alloc(128);
    const isAnswered = (): boolean => {
      for (let count = 0; count < packetsMax; count++) {
        const length = receive(fd, room, room.length, 0);
        if (length < 0) break;
        // IPv4 packets arrive with their IP header.
        const message = room.subarray(address.length === 4 ? 4 * (room.readUint8(0) & 0xf) : 0, length);
        if (message[0] === family.reply && token.equals(message.subarray(4))) return true;
      }
      return false;
    };
    return { isAnswered, close: () => closeSync(fd) };
  };
}
