/**
 * The interface for authenticated encryption of datagrams. Production uses AES-256-GCM (`aes-gcm-seal.ts`). Most
 * simulations use `identitySeal`, which is much cheaper and still detects corruption.
 */
import type { NodeId } from '@systole/kernel';

export interface ClusterKey {
  /** 0 … 65535. */
  readonly id: number;
  /** 32 bytes. */
  readonly key: Uint8Array;
  readonly primary: boolean;
}

/** Seals or opens the datagrams of one session of one node under one cluster key. */
export interface SessionCipher {
  /**
   * Encrypts `length` bytes of `datagram` in place, starting at offset 32, and writes the tag to the 16 bytes that
   * follow. The header is authenticated but not encrypted. A counter must never be reused.
   */
  seal(datagram: Uint8Array, length: number, counter: number): void;
  /** Returns the plaintext, or undefined if the header, ciphertext or tag fails authentication. */
  open(datagram: Uint8Array, counter: number): Uint8Array | undefined;
}

export interface Seal {
  /**
   * The first four bytes of a hash of the cluster name. Separates clusters that share a multicast group without
   * decrypting.
   */
  readonly clusterTag: (clusterName: string) => number;
  /** `session` is a random 64-bit id as two unsigned halves. Takes tens of microseconds, so cache the result. */
  readonly cipher: (
    key: ClusterKey,
    clusterName: string,
    node: NodeId,
    session: readonly [high: number, low: number],
  ) => SessionCipher;
}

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
