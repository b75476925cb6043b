/**
 * A faster implementation of `cryptoSeal` for the thread that encrypts and decrypts every datagram. It produces the
 * same bytes by calling Node's built-in OpenSSL directly. Requires the optional package koffi.
 *
 * Node's crypto API allocates an object and three or four buffers per datagram, which costs 5 µs plus garbage
 * collection for 0.5 µs of actual work. This version avoids those allocations and takes 1 µs.
 */
import { invariant } from '@systole/kernel';
import { byteSource, cryptoSeal, headerBytes, type Seal, sessionKey, tagBytes } from '@systole/messaging';
import { type Call, callC, type Library, type Native } from './library.ts';

/** From <openssl/evp.h>. */
const getTag = 0x10;
const setTag = 0x11;
const encrypting = 1;
const decrypting = 0;

/** Returns the native implementation, or else `cryptoSeal` with the reason for the fallback. */
export async function quickestSeal(): Promise<{ readonly seal: Seal; readonly problem?: string }> {
  const { calls, problem } = await nativeSeal();
  return calls === undefined ? { seal: cryptoSeal, problem } : { seal: calls };
}

export const nativeSeal = (): Promise<Native<Seal>> =>
  callC((node) => {
    const seal = sealBy(node);
    if (agree(seal, cryptoSeal)) return seal;
    throw new Error("the native cipher does not match Node's");
  }, null);

/** Self-test: each implementation must decrypt what the other encrypted, and must reject a modified datagram. */
function agree(one: Seal, other: Seal): boolean {
  const session = [{ id: 0, key: new Uint8Array(32).fill(1), primary: true }, 'trial', 1, [1, 2]] as const;
  return [
    [one, other],
    [other, one],
  ].every(([from, to]) => {
    const datagram = new Uint8Array(headerBytes + 100 + tagBytes).fill(3);
    from?.cipher(...session).seal(datagram, 100, 1);
    const opener = to?.cipher(...session);
    const isOpened = opener?.open(datagram, 1)?.every((byte) => byte === 3) === true;
    datagram[0] = 4;
    return isOpened && opener.open(datagram, 1) === undefined;
  });
}

function sealBy(node: Library): Seal {
  const begin: Call = node.func('int EVP_CipherInit_ex(void *, void *, void *, const void *, const void *, int)');
  const update: Call = node.func('int EVP_CipherUpdate(void *, void *, void *, const void *, int)');
  const end: Call = node.func('int EVP_CipherFinal_ex(void *, void *, void *)');
  const control: Call = node.func('int EVP_CIPHER_CTX_ctrl(void *, int, int, void *)');
  const newContext = node.func('void *EVP_CIPHER_CTX_new()');
  const algorithm: unknown = node.func('void *EVP_aes_256_gcm()')();

  const openedBytes = byteSource(); // messages are retained until all members have them
  const nonce = new Uint8Array(12);
  const nonceView = new DataView(nonce.buffer);
  const tag = new Uint8Array(tagBytes);
  const written = new Int32Array(1);
  const must = (result: number): void => {
    if (result !== 1) throw new Error('OpenSSL failed to process a datagram');
  };
  /**
   * Creates one cipher context per direction. All sessions share it, so nothing has to be freed when a session ends.
   */
  const contextFor = (direction: number): ((key: Uint8Array, counter: number, header: Uint8Array) => unknown) => {
    const context: unknown = newContext();
    must(begin(context, algorithm, null, null, null, direction));
    let present: Uint8Array | undefined;
    return (key, counter, header) => {
      nonceView.setUint32(4, Math.floor(counter / 2 ** 32));
      nonceView.setUint32(8, counter >>> 0);
      must(begin(context, null, null, key === present ? null : key, nonce, direction));
      present = key;
      must(update(context, null, written, header, headerBytes));
      return context;
    };
  };
  const startSeal = contextFor(encrypting);
  const startOpen = contextFor(decrypting);

  return {
    clusterTag: cryptoSeal.clusterTag,
    cipher: (...session) => {
      const key = sessionKey(...session);
      return {
        seal: (datagram, length, counter) => {
          invariant(
            headerBytes + length + tagBytes <= datagram.length,
            'the datagram has room for the authentication tag',
          );
          const context = startSeal(key, counter, datagram);
          const text = datagram.subarray(headerBytes);
          must(update(context, text, written, text, length));
          must(end(context, tag, written));
          must(control(context, getTag, tagBytes, tag));
          datagram.set(tag, headerBytes + length);
        },
        open: (datagram, counter) => {
          const length = datagram.length - tagBytes - headerBytes;
          if (length < 0) return undefined;
          const context = startOpen(key, counter, datagram);
          const plain = openedBytes(length);
          must(update(context, plain, written, datagram.subarray(headerBytes), length));
          tag.set(datagram.subarray(headerBytes + length));
          must(control(context, setTag, tagBytes, tag));
          return end(context, tag, written) === 1 ? plain : undefined;
        },
      };
    },
  };
}
