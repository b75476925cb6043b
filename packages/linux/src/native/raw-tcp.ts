/** Sends hand-made TCP segments on raw sockets, which Node lacks. Requires `CAP_NET_RAW`. */
import { closeSync } from 'node:fs';
import { callC } from './library.ts';
import { declareSocketCalls, ipSocketAddress, socketFlags } from './socket-calls.ts';

/** From <sys/socket.h> and <netinet/in.h>. */
const rawSocket = 3 | socketFlags;
const tcp = 6;

/**
 * Sends all segments that it can from one of this machine's addresses. Addresses have 4 or 16 bytes.
 * @throws Error with the system's code for the first failure.
 */
export type SendSegments = (
  source: Uint8Array,
  segments: readonly { readonly to: Uint8Array; readonly bytes: Uint8Array }[],
) => void;

export const rawTcpSockets = (): Promise<SendSegments> =>
  callC((c, koffi) => {
    const { socket, bind, sendTo, must } = declareSocketCalls(c, koffi);
    return (source, segments) => {
      const from = ipSocketAddress(source);
      // While it is open, the socket gets a copy of every segment that arrives for the address.
      const fd = must(socket(from.readUint16LE(), rawSocket, tcp), 'cannot open a raw socket');
      const errors: unknown[] = [];
      try {
        must(bind(fd, from, from.length), 'cannot bind the raw socket');
        for (const { to, bytes } of segments) {
          const address = ipSocketAddress(to);
          try {
            must(sendTo(fd, bytes, bytes.length, 0, address, address.length), 'cannot send a TCP segment');
          } catch (error) {
            errors.push(error);
          }
        }
      } finally {
        closeSync(fd);
      }
      if (errors.length > 0) throw errors[0];
    };
  });
