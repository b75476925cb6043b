/** Random numbers from the operating system. */
import { randomBytes } from 'node:crypto';
import type { Random } from '@systole/kernel';

/** Cryptographically secure, because the session ids for datagram encryption are drawn from it. */
export const strongRandom: Random = {
  integer: (below) => Math.floor((randomBytes(6).readUIntBE(0, 6) / 2 ** 48) * below),
  bytes: (length) => randomBytes(length),
};
