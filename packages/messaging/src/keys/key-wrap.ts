/**
 * Wraps a cluster key under an existing key for distribution. Datagrams are encrypted too, but messages are also
 * stored, delivered and recorded, and none of those copies may contain a plaintext key.
 *
 *     W = HKDF-SHA-256(current key, salt = 16 random bytes, info = "systole/1/key-wrap" ‖ cluster name, 32)
 *     sealed = salt ‖ AES-256-GCM under W, nonce 0 (W is used once) ‖ tag
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import type { ClusterKey } from '../wire/seal.ts';

const saltBytes = 16;
const keyBytes = 32;
const tagBytes = 16;
const nonce = new Uint8Array(12);

const derived = (key: Uint8Array, salt: Uint8Array | string, info: string, length: number): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', key, salt, info, length));

/** Encrypts `key` with `under`. `salt` must be 16 fresh random bytes. */
export function wrapKey(under: ClusterKey, clusterName: string, key: Uint8Array, salt: Uint8Array): Uint8Array {
  const cipher = createCipheriv('aes-256-gcm', derived(under.key, salt, `systole/1/key-wrap${clusterName}`, 32), nonce);
  const text = Buffer.concat([cipher.update(key), cipher.final()]);
  return new Uint8Array(Buffer.concat([salt, text, cipher.getAuthTag()]));
}

/** Returns the unwrapped key, or undefined if it was not wrapped with `under` for this cluster. */
export function unwrapKey(under: ClusterKey, clusterName: string, sealed: Uint8Array): Uint8Array | undefined {
  if (sealed.length !== saltBytes + keyBytes + tagBytes) return undefined;
  const salt = sealed.subarray(0, saltBytes);
  const decipher = createDecipheriv(
    'aes-256-gcm',
    derived(under.key, salt, `systole/1/key-wrap${clusterName}`, 32),
    nonce,
    { authTagLength: tagBytes },
  );
  decipher.setAuthTag(sealed.subarray(saltBytes + keyBytes));
  const key = decipher.update(sealed.subarray(saltBytes, saltBytes + keyBytes));
  try {
    decipher.final();
  } catch {
    return undefined; // wrong key or corrupted data
  }
  return new Uint8Array(key);
}

/** A one-way fingerprint of eight hex digits. It identifies a key without revealing it. */
export const keyPrint = ({ key }: Pick<ClusterKey, 'key'>, clusterName: string): string =>
  Buffer.from(derived(key, clusterName, 'systole/1/key-print', 4)).toString('hex');
