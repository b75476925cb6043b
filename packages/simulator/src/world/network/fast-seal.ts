/**
 * A cheap replacement for the cryptographic seal. Its tag covers the sender and the counter but not the payload. The
 * network also damages the tag of every datagram that it corrupts, so corruption, wrong keys and wrong sessions are
 * rejected exactly as by the real seal. One seed in twenty uses the real seal.
 */
import { headerBytes, type Seal, tagBytes } from '@systole/messaging';
import { hashText } from '../../determinism/random-choices.ts';

export const fastSeal: Seal = {
  clusterTag: hashText,
  cipher: ({ key }, _name, node, [high, low]) => {
    const salt = (((key[0] ?? 0) << 24) ^ ((key[1] ?? 0) << 16) ^ node ^ high ^ Math.imul(low, 31)) >>> 0;
    const tagOf = (counter: number, length: number): number => (Math.imul(salt ^ counter, 0x85ebca6b) ^ length) >>> 0;
    return {
      seal: (datagram, length, counter) => {
        const end = headerBytes + length;
        writeWord(datagram, end, tagOf(counter, length));
      },
      open: (datagram, counter) => {
        const end = datagram.length - tagBytes;
        if (end < headerBytes || readWord(datagram, end) !== tagOf(counter, end - headerBytes)) return undefined;
        return datagram.subarray(headerBytes, end);
      },
    };
  },
};

/** Damages the tag. The network calls this for every datagram in which it flips a bit. */
export function spoilTag(datagram: Uint8Array): void {
  const at = datagram.length - tagBytes;
  if (at >= 0) datagram[at] = (datagram[at] ?? 0) ^ 0xff;
}

function writeWord(bytes: Uint8Array, at: number, word: number): void {
  bytes[at] = word >>> 24;
  bytes[at + 1] = word >>> 16;
  bytes[at + 2] = word >>> 8;
  bytes[at + 3] = word;
}

const readWord = (bytes: Uint8Array, at: number): number =>
  (((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0;
