/** Inspects and rewrites datagrams that use the identity seal, to inject faults into one frame type. */
import { decodeFrames } from '../../src/wire/decode.ts';
import { encodeFrame } from '../../src/wire/encode.ts';
import type { Frame } from '../../src/wire/frames.ts';
import { headerBytes, prefixBytes, readHeader, tagBytes } from '../../src/wire/packet.ts';
import { aKey } from './cluster.ts';
import { identitySeal } from './identity-seal.ts';

const inside = headerBytes + prefixBytes;

export function framesIn(bytes: Uint8Array): readonly Frame[] {
  return decodeFrames(bytes.subarray(0, bytes.length - tagBytes), inside) ?? [];
}

/** Rebuilds the datagram with only the frames that `keep` accepts or replaces. */
export function rewrite(bytes: Uint8Array, keep: (frame: Frame) => Frame | boolean): Uint8Array {
  const header = readHeader(bytes);
  if (typeof header === 'string') return bytes;
  const frames = framesIn(bytes).flatMap((frame) => {
    const kept = keep(frame);
    return kept === false ? [] : [encodeFrame(kept === true ? frame : kept)];
  });
  const body = Buffer.concat([bytes.subarray(headerBytes, inside), ...frames]);
  const datagram = new Uint8Array(headerBytes + body.length + tagBytes);
  datagram.set(bytes.subarray(0, headerBytes));
  datagram.set(body, headerBytes);
  identitySeal
    .cipher(aKey(header.keyId), 'test', header.sender, header.session)
    .seal(datagram, body.length, header.counter);
  return datagram;
}
