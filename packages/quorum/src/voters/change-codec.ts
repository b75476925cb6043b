/**
 * Wire encoding of a change of the voter set: the format byte 1, then the current voter set and the next. Each voter
 * set is generation u16, revision u32, device votes u8, voter count u8, and for each voter node u16 and votes u8, all
 * big-endian. Decoding returns undefined for any other input.
 */
import type { VoterSet, Voter } from '@systole/kernel';
import type { VoterSetChange } from './change.ts';

const FORMAT = 1;
const HEAD = 8; // generation, revision, device votes, number of voters
const VOTER = 3;

export function encodeChange({ base, next }: VoterSetChange): Uint8Array {
  const bytes = new Uint8Array(1 + 2 * HEAD + VOTER * (base.voters.length + next.voters.length));
  bytes[0] = FORMAT;
  const view = new DataView(bytes.buffer);
  writeVoterSet(view, writeVoterSet(view, 1, base), next);
  return bytes;
}

export function decodeChange(bytes: Uint8Array): VoterSetChange | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes[0] !== FORMAT) return undefined;
  const first = readVoterSet(view, 1);
  const second = first && readVoterSet(view, first.end);
  if (first === undefined || second?.end !== bytes.byteLength) return undefined;
  const follows = second.base.generation === first.base.generation && second.base.revision === first.base.revision + 1;
  return follows ? { base: first.base, next: second.base } : undefined;
}

function writeVoterSet(view: DataView, start: number, voterSet: VoterSet): number {
  view.setUint16(start, voterSet.generation);
  view.setUint32(start + 2, voterSet.revision);
  view.setUint8(start + 6, voterSet.deviceVotes);
  view.setUint8(start + 7, voterSet.voters.length);
  let at = start + HEAD;
  for (const { node, votes } of voterSet.voters) {
    view.setUint16(at, node);
    view.setUint8(at + 2, votes);
    at += VOTER;
  }
  return at;
}

function readVoterSet(view: DataView, start: number): { readonly base: VoterSet; readonly end: number } | undefined {
  if (start + HEAD > view.byteLength) return undefined;
  const count = view.getUint8(start + 7);
  const end = start + HEAD + VOTER * count;
  if (end > view.byteLength) return undefined;
  const voters: Voter[] = [];
  for (let at = start + HEAD; at < end; at += VOTER) {
    const node = view.getUint16(at);
    if (node <= (voters.at(-1)?.node ?? 0)) return undefined; // voters must be ascending and unique
    voters.push({ node, votes: view.getUint8(at + 2) });
  }
  const voterSet = {
    generation: view.getUint16(start),
    revision: view.getUint32(start + 2),
    voters,
    deviceVotes: view.getUint8(start + 6),
  };
  return { base: voterSet, end };
}
