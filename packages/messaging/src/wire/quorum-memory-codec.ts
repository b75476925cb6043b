/**
 * Wire encoding of quorum memories. An installation carries one per member, and they are usually identical, so voter
 * sets and member lists are written once to a table and referenced by index. For 31 members that takes 400 bytes
 * instead of 9000.
 */
import type { VoterSet, NodeId, QuorumMemory, Voter } from '@systole/kernel';
import type { ByteReader, ByteWriter } from './bytes.ts';

const none = 255;
const sameIds = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((node, index) => node === b[index]);

const sameVoterSet = (a: VoterSet, b: VoterSet): boolean =>
  a.generation === b.generation &&
  a.revision === b.revision &&
  a.deviceVotes === b.deviceVotes &&
  a.voters.length === b.voters.length &&
  a.voters.every(({ node, votes }, index) => node === b.voters[index]?.node && votes === b.voters[index]?.votes);

function indexIn<T>(table: T[], element: T, same: (a: T, b: T) => boolean): number {
  const found = table.findIndex((known) => same(known, element));
  return found >= 0 ? found : table.push(element) - 1;
}

export function writeMemories(to: ByteWriter, memories: readonly QuorumMemory[]): void {
  const voterSets: VoterSet[] = [];
  const sets: (readonly NodeId[])[] = [];
  const rows = memories.map((memory) => ({
    memory,
    base: indexIn(voterSets, memory.base, sameVoterSet),
    pending: memory.pending === undefined ? none : indexIn(voterSets, memory.pending.base, sameVoterSet),
    set: indexIn(sets, memory.lastQuorateMembers, sameIds),
  }));
  to.u8(voterSets.length);
  for (const voterSet of voterSets) {
    to.u16(voterSet.generation);
    to.u32(voterSet.revision);
    to.u16(voterSet.deviceVotes);
    to.u8(voterSet.voters.length);
    for (const { node, votes } of voterSet.voters) {
      to.u16(node);
      to.u16(votes);
    }
  }
  to.u8(sets.length);
  for (const set of sets) {
    to.u8(set.length);
    for (const node of set) to.u16(node);
  }
  to.u8(rows.length);
  for (const { memory, base, pending, set } of rows) {
    to.u8(base);
    to.u8(pending);
    to.u8(set);
    to.u8((memory.waiting ? 1 : 0) | (memory.forced ? 2 : 0) | (memory.hasForgotten === true ? 4 : 0));
    to.u48(memory.lineage);
    to.u48(memory.pending?.viewNumber ?? 0);
  }
}

export function readMemories(from: ByteReader): QuorumMemory[] {
  const voterSets = from.list(from.u8(), 9, (): VoterSet => {
    const generation = from.u16();
    const revision = from.u32();
    const deviceVotes = from.u16();
    const voters = from.list(from.u8(), 4, (): Voter => ({ node: from.u16(), votes: from.u16() }));
    for (let index = 1; index < voters.length; index++) {
      if ((voters[index - 1] as Voter).node >= (voters[index] as Voter).node) from.failed = true;
    }
    return { generation, revision, deviceVotes, voters };
  });
  const sets = from.list(from.u8(), 1, () => from.list(from.u8(), 2, () => from.u16()));
  return from.list(from.u8(), 16, (): QuorumMemory => {
    const voterSet = voterSets[from.u8()];
    const pendingIndex = from.u8();
    const set = sets[from.u8()];
    const flags = from.u8();
    const lineage = from.u48();
    const viewNumber = from.u48();
    const pending = pendingIndex === none ? undefined : voterSets[pendingIndex];
    if (voterSet === undefined || set === undefined || (pendingIndex !== none && pending === undefined)) {
      from.failed = true;
      return {
        base: { generation: 0, revision: 0, voters: [], deviceVotes: 0 },
        lineage: 0,
        lastQuorateMembers: [],
        waiting: true,
        forced: false,
      };
    }
    return {
      base: voterSet,
      ...(pending === undefined ? {} : { pending: { base: pending, viewNumber } }),
      lineage,
      lastQuorateMembers: set,
      waiting: (flags & 1) !== 0,
      forced: (flags & 2) !== 0,
      ...((flags & 4) === 0 ? {} : { hasForgotten: true }),
    };
  });
}
