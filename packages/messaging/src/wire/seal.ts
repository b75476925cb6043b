/** The interface for authenticated encryption of datagrams. `aes-gcm-seal.ts` implements it with AES-256-GCM. */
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
