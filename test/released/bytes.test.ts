/**
 * The exact bytes of on-disk formats and of datagrams to the arbiter. `packages/messaging/test/codec.test.ts` covers
 * the frames between members.
 */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { seededRandom } from '@systole/kernel';
import { ArbiterChannel, cryptoSeal } from '@systole/messaging';
import { encodeHeader as diskHeader, encodeMailbox, encodeSlot as diskSlot } from '@systole/stonith/disk';
import { firstCibRecord } from '@systole/node';
import { encodeHeader as witnessHeader, encodeSlot as witnessSlot } from '../../packages/quorum/src/witness/slot.ts';
import { writeKeyRing } from '../../packages/daemon/src/configuration/key-file.ts';
import { openMemberNote } from '../../packages/daemon/src/host/storage/member-note-file.ts';
import { RecordStore } from '../../packages/daemon/src/host/storage/record-store.ts';
import { encodeRecord, encodeSlot } from '../../packages/node/src/index.ts';
import { expect, test } from 'vitest';
import { expectKept } from './compare.ts';

/** Formats bytes as hexadecimal, abbreviating long runs of zeros. */
const hex = (bytes: Uint8Array): string =>
  Buffer.from(bytes)
    .toString('hex')
    .replaceAll(/(?:00){16,}/g, (zeros) => ` ${zeros.length / 2} zeros `);

const key = { id: 5, key: new Uint8Array(32).fill(9), primary: true };

test('on-disk formats keep their bytes', () => {
  const times = { watchdogS: 5, allocateS: 2, loopS: 1, msgwaitS: 10 };
  const slot = {
    node: 1,
    incarnation: 2,
    promised: 3,
    accepted: 4,
    view: { number: 5, hash: 6 },
    members: [1, 2],
    base: { generation: 7, revision: 8 },
    sequence: 9,
  };
  const now = {
    record: hex(encodeRecord({ text: '{"a":1}', serial: 3 })),
    slot: hex(encodeSlot({ counter: 4, content: '{"a":1}' })),
    witnessHeader: hex(witnessHeader({ cluster: 'web', nodes: [1, 2] })),
    witnessSlot: hex(witnessSlot(slot)),
    witnessNote: hex(witnessSlot({ ...slot, newest: { number: 9, ballot: 4, nodes: [1] } })),
    witnessNoteSince: hex(witnessSlot({ ...slot, newest: { number: 9, ballot: 4, nodes: [1], since: 5 } })),
    witnessViewCopy: hex(witnessSlot({ ...slot, viewCopy: slot.view })),
    diskHeader: hex(diskHeader({ ...times, slots: 255, sectorBytes: 512, uuid: '0f'.repeat(16) })),
    diskSlot: hex(diskSlot({ node: 'n1', watcher: { isArmed: true, deathS: 10 } }, 512)),
    mailbox: hex(encodeMailbox({ message: 'reset', from: 'n2' }, 512)),
  };
  expectKept('bytes', now, 'state folders, shared disks and witnesses that are in use');
});

test('a datagram to the arbiter keeps its bytes', () => {
  const options = { clusterName: 'web', keys: [key], incarnation: 3, seal: cryptoSeal, random: seededRandom(1) };
  const datagram = new ArbiterChannel({ ...options, self: 1 }).seal(new TextEncoder().encode('{"a":1}'));
  expectKept('arbiter-datagram', { datagram: hex(datagram) }, 'arbiters of another release than their clusters');
});

test("a node's files keep their names and contents", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'systole-released-'));
  try {
    const rotation = { to: 5, print: '0a1b2c3d', number: 7, without: ['n3'] };
    await writeKeyRing(join(folder, 'key'), { keys: [key], rotation });
    const store = await RecordStore.open(join(folder, 'state'), expect.unreachable);
    await store.save('cib', 'one');
    await store.save('cib', 'two');
    const problem = (error: Error): void => expect.unreachable(error.message);
    const note = await openMemberNote(join(folder, 'systole.yaml'), { cluster: 'web', node: 'n1' }, problem);
    // The note is written before the save, which never ends here.
    void note.track({ ...firstCibRecord, lineage: 1 }, () => Promise.withResolvers<void>().promise);
    await note.idle();
    const names = (await readdir(folder, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile());
    const files = names.map(async ({ parentPath, name }) => {
      const path = join(parentPath, name);
      return [path.slice(folder.length + 1), await readFile(path, 'latin1')] as const;
    });
    const now = Object.fromEntries((await Promise.all(files)).toSorted(([a], [b]) => (a < b ? -1 : 1)));
    expectKept('files', now, 'nodes that are upgraded, or go back to the release before');
  } finally {
    await rm(folder, { recursive: true });
  }
});
