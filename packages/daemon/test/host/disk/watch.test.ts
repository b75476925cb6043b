/** Uses real threads and files as disks. A reset is recorded in a file. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  createSlots,
  type DiskMessage,
  type DiskTimes,
  encodeMailbox,
  mailboxOffset,
  listSlots,
  writeMessage,
  readHeader,
} from '@systole/stonith';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { diskFolder, newDiskFile } from '../../../../../test/support/disk-folder.ts';
import { noteStore } from '../../../../../test/support/note-store.ts';
import { WatchdogNotes } from '../../../src/host/disk/watchdog-notes.ts';
import { Sectors } from '../../../src/host/disk/sectors.ts';
import { DiskWatch } from '../../../src/host/disk/watch.ts';

const quick: DiskTimes = { watchdogS: 2, allocateS: 0, loopS: 0, msgwaitS: 4 };

const directory = diskFolder('disk');
const trigger = join(directory, 'trigger');
const open: DiskWatch[] = [];
let count = 0;

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});
afterEach(async () => {
  await Promise.all(open.splice(0).map((watch) => watch.close()));
  rmSync(trigger, { force: true });
});

function newDisk(): string {
  const path = newDiskFile(directory, `disk${count++}`);
  onDisk(path, (sectors) => sectors.run(createSlots(quick, { sectorBytes: 512, uuid: '01'.repeat(16) })));
  return path;
}

function onDisk<Value>(path: string, work: (sectors: Sectors) => Value): Value {
  const sectors = Sectors.open(path);
  try {
    return work(sectors);
  } finally {
    sectors.close();
  }
}

const slotsOn = (path: string) => onDisk(path, (sectors) => sectors.run(listSlots(sectors.run(readHeader()))));
const post = (path: string, message: DiskMessage, from = 'n1') =>
  onDisk(path, (sectors) => sectors.run(writeMessage('n2', { message, from })));

async function watch(disks: readonly string[], options: { hasBooted?: boolean; start?: 'always' | 'clean' } = {}) {
  const heard: string[] = [];
  const { hasBooted = true, start = 'always' } = options;
  const one = await DiskWatch.start(
    { disks, notes: await WatchdogNotes.load(noteStore()), node: 'n2', hasBooted, start, trigger },
    {
      problem: (_disk, text) => heard.push(`problem: ${text}`),
      ready: () => undefined,
      remark: (_disk, text) => heard.push(`remark: ${text}`),
      leave: (from) => heard.push(`leave: ${from}`),
      dying: (reason) => heard.push(`dying: ${reason}`),
      died: (error) => heard.push(`died: ${String(error)}`),
    },
  );
  open.push(one);
  return { watch: one, heard };
}

const death = (): string => (existsSync(trigger) ? readFileSync(trigger, 'utf8') : '');

describe('a disk watcher', () => {
  test('allocates its slot and becomes reachable', async () => {
    const disk = newDisk();
    const { watch: one } = await watch([disk]);
    await vi.waitFor(() => expect(one.isReachable()).toBe(true), 20_000);
    expect(slotsOn(disk)).toMatchObject([{ node: 'n2', letter: { message: 'clear', from: 'n2' } }]);
    expect(one.watchdogS).toBe(2);
  });

  test.for([
    ['reset', 'b'],
    ['off', 'o'],
    ['crashdump', 'c'],
  ] as const)('obeys "%s" immediately', async ([message, written]) => {
    const disk = newDisk();
    const { heard } = await watch([disk]);
    post(disk, message);
    await vi.waitFor(() => expect(death()).toBe(written), 20_000);
    await vi.waitFor(() => expect(heard).toContain(`dying: n1 sent "${message}" on ${disk}`), 20_000);
  });

  test('answers a test message by clearing its mailbox without a signature', async () => {
    const disk = newDisk();
    await watch([disk]);
    post(disk, 'test');
    await vi.waitFor(() => expect(slotsOn(disk)[0]?.letter).toEqual({ message: 'clear', from: '' }), 20_000);
    expect(death()).toBe('');
  });

  test('asks its node to leave when it receives "exit"', async () => {
    const disk = newDisk();
    const { heard } = await watch([disk]);
    post(disk, 'exit');
    await vi.waitFor(() => expect(heard).toContain('leave: n1'), 20_000);
    expect(death()).toBe('');
  });

  test('becomes unreachable when its only disk is wiped, and reachable when that is restored', async () => {
    const disk = newDisk();
    const { watch: one, heard } = await watch([disk]);
    await vi.waitFor(() => expect(one.isReachable()).toBe(true), 20_000);
    writeFileSync(disk, new Uint8Array(1024 * 1024));
    await vi.waitFor(() => expect(one.isReachable()).toBe(false), 20_000);
    expect(heard.join()).toContain('has not been initialised');
    onDisk(disk, (sectors) => sectors.run(createSlots(quick, { sectorBytes: 512, uuid: '02'.repeat(16) })));
    await vi.waitFor(() => expect(one.isReachable()).toBe(true), 20_000);
  });

  test('continues with two of three disks, and with one of two', async () => {
    const three = await watch([newDisk(), newDisk(), join(directory, 'none')]);
    const two = await watch([newDisk(), join(directory, 'none')]);
    const one = await watch([newDisk(), join(directory, 'none'), join(directory, 'none2')]);
    await vi.waitFor(() => expect(three.watch.isReachable()).toBe(true), 20_000);
    await vi.waitFor(() => expect(two.watch.isReachable()).toBe(true), 20_000);
    expect(one.watch.isReachable()).toBe(false);
  });

  test('keeps the timeout that its note promised, even if a disk read later allows a longer one', async () => {
    const disk = join(directory, 'late');
    const { watch: one } = await watch([disk]);
    expect(one.reachS).toBe(5);
    newDiskFile(directory, 'late');
    onDisk(disk, (sectors) =>
      sectors.run(createSlots({ ...quick, watchdogS: 60 }, { sectorBytes: 512, uuid: '03'.repeat(16) })),
    );
    await vi.waitFor(() => expect(one.isReachable()).toBe(true), 20_000);
    expect(one.watchdogS).toBe(60);
    expect(one.reachS).toBe(5);
  });

  test('writes a watchdog note to the disk and revokes it', async () => {
    const disk = newDisk();
    const { watch: one } = await watch([disk]);
    expect(await one.note({ isArmed: true, deathS: 7 }, 3000)).toBe(true);
    expect(slotsOn(disk)[0]?.watcher).toEqual({ isArmed: true, deathS: 7 });
    expect(await one.note({ isArmed: false, deathS: 0 }, 3000)).toBe(true);
    expect(slotsOn(disk)[0]?.watcher?.isArmed).toBe(false);
  });

  test('after a reboot clears the obeyed message, or refuses to start', async () => {
    const disk = newDisk();
    await (await watch([disk])).watch.close();
    post(disk, 'reset');
    expect((await watch([disk], { start: 'clean' })).watch.refusal).toContain('this node was fenced by n1 (reset)');
    expect((await watch([disk])).watch.refusal).toBeUndefined();
    expect(death()).toBe('');
    expect(slotsOn(disk)[0]?.letter).toEqual({ message: 'clear', from: 'n2' });
  });

  test('does not sign its empty mailbox as proof of a reset unless the machine rebooted', async () => {
    const disk = newDisk();
    await (await watch([disk])).watch.close();
    post(disk, 'reset');
    post(disk, 'test', 'n3');
    await watch([disk], { hasBooted: false });
    expect(slotsOn(disk)[0]?.letter).toEqual({ message: 'clear', from: '' });
  });

  test('does not sign its empty mailbox as proof of a reset when its disk returns', async () => {
    const disk = newDisk();
    const { watch: one, heard } = await watch([disk]);
    await vi.waitFor(() => expect(one.isReachable()).toBe(true), 20_000);
    const whole = readFileSync(disk);
    writeFileSync(disk, new Uint8Array(whole.length));
    await vi.waitFor(() => expect(heard.join()).toContain('has not been initialised'), 20_000);
    const header = { ...quick, slots: 255, sectorBytes: 512, uuid: '' };
    whole.set(encodeMailbox({ message: 'test', from: 'n3' }, 512), mailboxOffset(header, 0));
    writeFileSync(disk, whole);
    await vi.waitFor(() => expect(slotsOn(disk)[0]?.letter).toEqual({ message: 'clear', from: '' }), 20_000);
  });

  test('obeys a message written while it was stopped, unless the machine rebooted', async () => {
    const disk = newDisk();
    await (await watch([disk])).watch.close();
    post(disk, 'off');
    await watch([disk], { hasBooted: false });
    await vi.waitFor(() => expect(death()).toBe('o'), 20_000);
  });
});
