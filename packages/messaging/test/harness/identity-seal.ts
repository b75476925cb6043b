/** A cheap substitute for the encryption of datagrams. */
import type { Seal } from '../../src/wire/seal.ts';

function checksum(bytes: Uint8Array, end: number, salt: number): number {
  let hash = (0x811c9dc5 ^ salt) >>> 0;
  for (let at = 0; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193) >>> 0;
  return hash;
}

/**
 * A seal for simulations. It does not encrypt, but its checksum covers the datagram and the first bytes of the key, so
 * it rejects corruption, wrong keys and wrong sessions as the real seal would.
 */
export const identitySeal: Seal = {
  clusterTag: (name) => {
    let hash = 0x811c9dc5;
    for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193) >>> 0;
    return hash;
  },
  cipher: ({ key }, _name, node, [high, low]) => {
    const salt = (((key[0] ?? 0) << 24) ^ ((key[1] ?? 0) << 16) ^ node ^ high ^ Math.imul(low, 31)) >>> 0;
    return {
      seal: (datagram, length) => {
        const end = 32 + length;
        datagram.fill(0, end, end + 16);
        new DataView(datagram.buffer, datagram.byteOffset).setUint32(end, checksum(datagram, end, salt));
      },
      open: (datagram) => {
        const end = datagram.length - 16;
        if (end < 32) return undefined;
        const stored = new DataView(datagram.buffer, datagram.byteOffset).getUint32(end);
        for (let at = end + 4; at < datagram.length; at++) if (datagram[at] !== 0) return undefined;
        return stored === checksum(datagram, end, salt) ? datagram.subarray(32, end) : undefined;
      },
    };
  },
};
