/**
 * Builds a tickle ACK: a segment with a wrong sequence number, which a client answers with an ACK (RFC 5961). A kernel that does
 * not know the connection responds to that with a valid reset.
 *
 * The segment has the SYN flag too. Linux's connection tracking then lets it through a NAT router regardless of its sequence
 * number. It also creates no entry for it on this node, which would exempt the client's next packet from destination NAT.
 */
import { checksum } from '@systole/linux/native/ping-socket';
import type { Connection } from '@systole/node';

const tcp = 6;
const headerBytes = 20;
const synAndAck = 0x12;

/** Both addresses of a connection, in hexadecimal. */
export const localAddressOf = (connection: Connection): string => connection.slice(0, connection.length / 2 - 4);
export const clientAddressOf = (connection: Connection): string => connection.slice(connection.length / 2, -4);

export function tickle(connection: Connection): { readonly to: Uint8Array; readonly bytes: Uint8Array } {
  const [from, to] = [Buffer.from(localAddressOf(connection), 'hex'), Buffer.from(clientAddressOf(connection), 'hex')];
  const bytes = Buffer.alloc(headerBytes);
  bytes.write(connection.slice(2 * from.length, 2 * from.length + 4) + connection.slice(-4), 'hex');
  bytes[12] = (headerBytes / 4) << 4;
  bytes[13] = synAndAck;
  // The pseudo-headers of IPv4 and IPv6 differ only in order and padding, which do not change the sum.
  bytes.writeUint16BE(checksum([...from, ...to, 0, tcp, 0, headerBytes, ...bytes]), 16);
  return { to, bytes };
}
