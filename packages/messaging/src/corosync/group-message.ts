/**
 * Encoding of datagrams in a process-group message. Every member receives every message, so each datagram names its
 * recipient.
 *
 *     magic u32, number u32, then for each datagram: machine u32 (0: all), length u32, bytes
 */

const magic = 0x53_59_47_31; // SYG1
const headBytes = 8;
const datagramHeadBytes = 8;

/** The recipient value for broadcast. Other values are Corosync node ids. */
export const toAll = 0;

export interface AddressedDatagram {
  readonly to: number;
  readonly bytes: Uint8Array;
}

export interface GroupMessage {
  /** Sequence number, per sender. */
  readonly number: number;
  readonly datagrams: readonly AddressedDatagram[];
}

/** The encoded size of a datagram, including its header. */
export const bytesInGroup = ({ bytes }: AddressedDatagram): number => datagramHeadBytes + bytes.length;

export function encodeGroupMessage({ number, datagrams }: GroupMessage): Uint8Array {
  const message = new Uint8Array(datagrams.reduce((sum, datagram) => sum + bytesInGroup(datagram), headBytes));
  const view = new DataView(message.buffer);
  view.setUint32(0, magic);
  view.setUint32(4, number);
  let at = headBytes;
  for (const { to, bytes } of datagrams) {
    view.setUint32(at, to);
    view.setUint32(at + 4, bytes.length);
    message.set(bytes, at + datagramHeadBytes);
    at += datagramHeadBytes + bytes.length;
  }
  return message;
}

/** Returns undefined if `message` is malformed. The returned datagrams share their buffer with `message`. */
export function decodeGroupMessage(message: Uint8Array): GroupMessage | undefined {
  if (message.length < headBytes) return undefined;
  const view = new DataView(message.buffer, message.byteOffset, message.length);
  if (view.getUint32(0) !== magic) return undefined;
  const datagrams: AddressedDatagram[] = [];
  let at = headBytes;
  while (at < message.length) {
    if (at + datagramHeadBytes > message.length) return undefined;
    const end = at + datagramHeadBytes + view.getUint32(at + 4);
    if (end > message.length) return undefined;
    datagrams.push({ to: view.getUint32(at), bytes: message.subarray(at + datagramHeadBytes, end) });
    at = end;
  }
  return { number: view.getUint32(4), datagrams };
}
