/** How the daemon interprets its state directory at startup, after various kinds of damage. */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { joiningNote } from '@systole/api';
import { emptyCib } from '@systole/cib';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { firstCibRecord } from '../../../../node/src/index.ts';
import { type MemberNoteFile, openMemberNote } from '../../../src/host/storage/member-note-file.ts';
import { RecordStore } from '../../../src/host/storage/record-store.ts';
import { SlotRecord } from '../../../src/host/storage/slot-record.ts';
import { beginCib, readStoredState } from '../../../src/host/storage/stored-state.ts';

let base: string;
let directory: string;
const complaints: string[] = [];
const complain = (text: string): void => void complaints.push(text);
const noteOf = (node = 'n1', machine?: string) =>
  openMemberNote(join(base, 'systole.yaml'), { cluster: 'web', node, machine }, fail);
const fail = (error: Error): void => {
  throw error;
};

async function start(node?: string, machine?: string) {
  const store = await RecordStore.open(directory, complain);
  return {
    store,
    known: await readStoredState({ directory, store, noted: (await noteOf(node, machine)).found, complain }),
  };
}

const succeed = (): Promise<void> => Promise.resolve();
const recordOf = (epoch: number) => ({
  ...firstCibRecord,
  lineage: 7,
  replica: { cib: { ...emptyCib, version: { adminEpoch: 0, epoch, updates: 0 } }, records: [] },
});

/** Writes the note as it is before the first save of a cluster's CIB has ended. */
async function becomeMember(machine?: string): Promise<void> {
  const note = await noteOf('n1', machine);
  void note.track(recordOf(0), () => Promise.withResolvers<void>().promise);
  await note.idle();
}

const quorum = { lineage: 7, base: { generation: 0, revision: 0, voters: [], deviceVotes: 0 } };

/** Saves the records of a node that has been in quorate view 7. */
async function saveAll(more: object = {}, membership: object = {}): Promise<void> {
  const store = await RecordStore.open(directory, complain);
  await store.save('cib', JSON.stringify({ ...firstCibRecord, lineage: 7, ...more }));
  const { record } = await SlotRecord.open(directory, 'membership');
  await record.save(JSON.stringify({ incarnation: 1, highestNumber: 9, quorum, ...membership }));
  await record.close();
  await becomeMember();
}

/** The exact contents of the directory. */
const contents = async (): Promise<readonly string[]> =>
  Promise.all(
    (await readdir(directory)).map(async (name) => `${name} ${await readFile(join(directory, name), 'latin1')}`),
  );

beforeEach(async () => {
  base = await mkdtemp(join(tmpdir(), 'stored-'));
  directory = join(base, 'state');
  complaints.length = 0;
});
afterEach(() => rm(base, { recursive: true }));

describe('a state directory', () => {
  test('of a node that is joining counts as amnesic until the node has been a member', async () => {
    await writeFile(join(base, 'systole.yaml.member'), joiningNote);
    expect((await start()).known).toMatchObject({ membership: { hasForgotten: true }, losses: [] });
    await saveAll();
    expect((await start()).known.membership).not.toHaveProperty('hasForgotten');
  });

  test('that is new has lost nothing, even if the node stops before meeting a peer', async () => {
    const { store, known } = await start();
    expect(known).toEqual({ losses: [], fencing: [] });
    await beginCib({ directory, store }, known);
    expect((await start()).known).toMatchObject({ cib: { lineage: 0 }, losses: [] });
  });

  test('returns what was saved', async () => {
    await saveAll();
    const { known } = await start();
    expect(known).toMatchObject({ cib: { lineage: 7 }, membership: { highestNumber: 9, quorum }, losses: [] });
    expect(complaints).toEqual([]);
  });

  test('that is missing is detected by the note next to the configuration file, unless the node was renamed', async () => {
    await saveAll();
    await rm(directory, { recursive: true });
    expect((await start()).known).toMatchObject({ hasLostCib: true, membership: { hasForgotten: true } });
    expect((await start('n2')).known).toEqual({ losses: [], fencing: [] });
  });

  test("copied from another machine is treated as possibly stale until the cluster's CIB arrives", async () => {
    await saveAll();
    expect((await start('n1', 'a')).known.losses).toEqual([]); // an earlier release recorded no machine identity
    await becomeMember('a');
    expect((await start('n1', 'a')).known.losses).toEqual([]);
    const { known } = await start('n1', 'b');
    expect(known).toMatchObject({ cib: { lineage: 7 }, membership: { hasForgotten: true } });
    expect(known.losses).toEqual([expect.stringContaining('was last used in another machine')]);
    await becomeMember('b');
    expect((await start('n1', 'b')).known.losses).toEqual([]);
    expect((await start('n1')).known.losses).toEqual([]); // a machine without an identity
  });

  test('restored from an old copy is detected by the note', async () => {
    await saveAll();
    const note = await noteOf();
    await note.track(recordOf(5), succeed);
    await vi.waitFor(async () => expect((await noteOf()).found).toMatchObject({ seen: { epoch: 5 } }), 5000);
    const { known } = await start();
    expect(known).toMatchObject({ hasLostCib: true, cib: { lineage: 7 }, membership: { hasForgotten: true } });
    expect(known.losses).toEqual(['the configuration on disk is out of date: this node has seen version 0.5']);
  });

  describe('is not taken for an outdated one', () => {
    let note: MemberNoteFile;
    const noted = async (): Promise<number | undefined> => {
      await vi.advanceTimersByTimeAsync(2000);
      await note.idle();
      return (await noteOf()).found.seen?.epoch;
    };
    beforeEach(async () => {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
      note = await noteOf();
      await note.track(recordOf(5), succeed);
      await noted();
    });
    afterEach(() => void vi.useRealTimers());

    test('after a save has failed', async () => {
      await expect(note.track(recordOf(6), () => Promise.reject(new Error('EROFS')))).rejects.toThrow('EROFS');
      expect(await noted()).toBe(5);
    });

    test('while a save hangs', async () => {
      void note.track(recordOf(6), () => new Promise(() => undefined));
      expect(await noted()).toBe(5);
    });

    test('at any point of a rollback', async () => {
      await note.track(recordOf(4), async () => expect((await noteOf()).found.seen?.epoch).toBe(4));
      expect(await noted()).toBe(4);
    });

    test('if a change is rolled back while it is being saved', async () => {
      const saving = note.track(recordOf(6), succeed);
      void note.track(recordOf(5), () => new Promise(() => undefined));
      await saving;
      expect(await noted()).toBe(5);
    });
  });

  test.for([
    ['the CIB', ['cib', 'cib.copy', 'cib.previous'], true],
    ['the membership record', ['membership.0', 'membership.1'], false],
  ] as const)('in which %s is empty has lost that record', async ([, files, hasLostCib]) => {
    await saveAll();
    for (const file of files) await writeFile(join(directory, file), '');
    const { known } = await start();
    expect(known).toMatchObject({ losses: [expect.any(String)], membership: { hasForgotten: true } });
    expect(known.hasLostCib ?? false).toBe(hasLostCib);
  });

  test.for([
    [
      'the CIB',
      () => saveAll({ format: 'systole-cib/4' }),
      /systole-cib\/4, but this release supports only systole-cib\/3/,
    ],
    [
      'the membership record',
      () => saveAll({}, { format: 'systole-membership/3' }),
      /systole-membership\/3, but this release supports only systole-membership\/1/,
    ],
  ] as const)('in which a later release has written %s is left untouched', async ([, save, refusal]) => {
    await save();
    const before = await contents();
    await expect(start()).rejects.toThrow(refusal);
    expect(await contents()).toEqual(before);
  });

  test('that is not writable prevents a new node from starting, with a remedy', async () => {
    const { store, known } = await start();
    await rm(directory, { recursive: true });
    await expect(beginCib({ directory, store }, known)).rejects.toThrow(
      /cannot store state in .*ENOENT.*Free some space/,
    );
  });

  test('with an intact but invalid record is treated as damaged', async () => {
    await saveAll({ entries: undefined });
    expect((await start()).known).toMatchObject({ hasLostCib: true });
    expect(complaints.join()).toContain('does not have the expected structure');
  });
});
