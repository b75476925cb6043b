/**
 * The production seal: AES-256-GCM with a separate key for each session of each node.
 *
 *     K = HKDF-SHA-256(cluster key, salt = SHA-256(cluster name), info = "systole/1/datagram" ‖ node ‖ session)
 *     nonce = 0000 ‖ counter, additional data = the 32-byte header
 *
 * A nonce never repeats under a key: the key is unique per (node, session), and the counter is unique within the
 * session. AES is preferred to ChaCha20 because CPUs accelerate it (7.9 µs versus 9.7 µs for 1300 bytes). Key objects
 * are created once per session.
 */
import { createCipheriv, createDecipheriv, createHash, createSecretKey, hkdfSync } from 'node:crypto';
import { headerBytes, tagBytes } from './packet.ts';
import type { Seal, SessionCipher } from './seal.ts';

const algorithm = 'aes-256-gcm';

/** Derives the 32-byte key for one session of one node. */
function sessionKey(...[{ key }, clusterName, node, [high, low]]: Parameters<Seal['cipher']>): Uint8Array {
  const info = Buffer.alloc(28);
  info.write('systole/1/datagram', 0, 'latin1');
  info.writeUInt16BE(node, 18);
  info.writeUInt32BE(high, 20);
  info.writeUInt32BE(low, 24);
  const salt = createHash('sha256').update(clusterName).digest();
  return new Uint8Array(hkdfSync('sha256', key, salt, info, 32));
}

export const cryptoSeal: Seal = {
  clusterTag: (name) => createHash('sha256').update(`systole/1/${name}`).digest().readUInt32BE(0),

  cipher: (...session): SessionCipher => {
    const secret = createSecretKey(sessionKey(...session));

    const nonce = Buffer.alloc(12);
    const setNonce = (counter: number): void => {
      nonce.writeUInt32BE(Math.floor(counter / 2 ** 32), 4);
      nonce.writeUInt32BE(counter >>> 0, 8);
    };
    return {
      seal: (datagram, length, counter) => {
        setNonce(counter);
        const cipher = createCipheriv(algorithm, secret, nonce);
        cipher.setAAD(datagram.subarray(0, headerBytes));
        const sealed = cipher.update(datagram.subarray(headerBytes, headerBytes + length));
        cipher.final();
        datagram.set(sealed, headerBytes);
        datagram.set(cipher.getAuthTag(), headerBytes + length);
      },
      open: (datagram, counter) => {
        const end = datagram.length - tagBytes;
        if (end < headerBytes) return undefined;
        setNonce(counter);
        const decipher = createDecipheriv(algorithm, secret, nonce, { authTagLength: tagBytes });
        decipher.setAAD(datagram.subarray(0, headerBytes));
        decipher.setAuthTag(datagram.subarray(end));
        const plain = decipher.update(datagram.subarray(headerBytes, end));
        try {
          decipher.final();
        } catch {
          return undefined; // authentication failed; the caller counts it
        }
        return plain;
      },
    };
  },
};
