/**
 * The datagram envelope: an authenticated cleartext header, and a prefix at the start of the encrypted part.
 *
 *     0 magic u16 · 2 version u8 · 3 deferrable u8 · 4 clusterTag u32 · 8 keyId u16 · 10 sender u16 · 12 link u8 ·
 *     13 zero ×3 · 16 session u64 · 24 counter u64 · 32 encrypted: prefix (16 bytes), frames · 16-byte tag
 *
 * Only the header is examined before authentication. `deferrable` is 1 if the datagram contains nothing urgent, so the
 * kernel may queue it until the receiver wakes for another reason.
 */
import type { NodeId } from '@systole/kernel';
import { u16At, u32At } from './bytes.ts';

export const headerBytes = 32;
export const tagBytes = 16;
export const prefixBytes = 16;
const magic = 0x5359;
const headerVersion = 1;
const deferrableOffset = 3;
/** The first four bytes of every deferrable datagram, as a number. */
export const deferrablePrefix = 0x53590101;
export const canWait = (datagram: Uint8Array): boolean =>
  datagram.length >= headerBytes && u32At(datagram, 0) === deferrablePrefix;

export interface Header {
  readonly clusterTag: number;
  readonly keyId: number;
  readonly sender: NodeId;
  readonly link: number;
  readonly session: readonly [high: number, low: number];
  readonly counter: number;
}

/** Information about the sender that every datagram carries. */
export interface Prefix {
  readonly incarnation: number;
  /** Orders the sessions of an incarnation. An older session is rejected once a newer one is known. */
  readonly sessionNumber: number;
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** See `context/generation.ts`. */
  readonly generation: number;
  /** Bit 0: answer by unicast on this link. Bits 1 to 3 qualify the generation. */
  readonly flags: number;
}

export type HeaderProblem = 'short' | 'foreign' | 'version' | 'reserved';

export function readHeader(bytes: Uint8Array): Header | HeaderProblem {
  if (bytes.length < headerBytes + prefixBytes + tagBytes) return 'short';
  if (u16At(bytes, 0) !== magic) return 'foreign';
  if (bytes[2] !== headerVersion) return 'version';
  if ((bytes[deferrableOffset] as number) > 1 || bytes[13] !== 0 || bytes[14] !== 0 || bytes[15] !== 0)
    return 'reserved';
  const counterHigh = u32At(bytes, 24);
  if (counterHigh >= 2 ** 20) return 'reserved';
  return {
    clusterTag: u32At(bytes, 4),
    keyId: u16At(bytes, 8),
    sender: u16At(bytes, 10),
    link: bytes[12] as number,
    session: [u32At(bytes, 16), u32At(bytes, 20)],
    counter: counterHigh * 2 ** 32 + u32At(bytes, 28),
  };
}

export function writeHeader(bytes: Uint8Array, header: Header): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint16(0, magic);
  view.setUint8(2, headerVersion);
  view.setUint32(4, header.clusterTag);
  view.setUint16(8, header.keyId);
  view.setUint16(10, header.sender);
  view.setUint32(12, 0);
  view.setUint32(16, header.session[0]);
  view.setUint32(20, header.session[1]);
  writeVariable(bytes, header.link, header.counter, false);
}

/** Writes the header fields that vary between the datagrams of a session. */
export function writeVariable(bytes: Uint8Array, link: number, counter: number, canWait: boolean): void {
  bytes[deferrableOffset] = canWait ? 1 : 0;
  bytes[12] = link;
  const high = Math.floor(counter / 2 ** 32);
  for (let at = 0; at < 4; at += 1) {
    bytes[24 + at] = high >>> (24 - 8 * at);
    bytes[28 + at] = counter >>> (24 - 8 * at);
  }
}

/** Reads the prefix from a plaintext of at least 16 bytes. */
export function readPrefix(plain: Uint8Array): Prefix {
  return {
    incarnation: u16At(plain, 0) * 2 ** 32 + u32At(plain, 2),
    sessionNumber: u16At(plain, 6),
    protocolMin: plain[8] as number,
    protocolMax: plain[9] as number,
    generation: u32At(plain, 10),
    flags: u16At(plain, 14),
  };
}

export function writePrefix(bytes: Uint8Array, at: number, prefix: Prefix): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint16(at, Math.floor(prefix.incarnation / 2 ** 32));
  view.setUint32(at + 2, prefix.incarnation >>> 0);
  view.setUint16(at + 6, prefix.sessionNumber);
  view.setUint8(at + 8, prefix.protocolMin);
  view.setUint8(at + 9, prefix.protocolMax);
  view.setUint32(at + 10, prefix.generation);
  view.setUint16(at + 14, prefix.flags);
}
