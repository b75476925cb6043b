import { describe, expect, test } from 'vitest';
import {
  decodeHeader,
  defaultDiskTimes,
  encodeSlot,
  mailboxOffset,
  slotAreaBytes,
  slotOffset,
} from '../../src/disk/layout.ts';
import {
  createSlots,
  DiskError,
  listSlots,
  checkMailbox,
  noteWatcher,
  writeMessage,
  readHeader,
  takeSlot,
  writeMailbox,
} from '../../src/disk/procedures.ts';
import { run, Running, SimulatedDisk } from './simulated-disk.ts';

const uuid = '00112233445566778899aabbccddeeff';

function newDisk(): SimulatedDisk {
  const disk = new SimulatedDisk();
  run(disk, createSlots(defaultDiskTimes, { sectorBytes: 512, uuid }));
  return disk;
}

const namesOn = (disk: SimulatedDisk): readonly string[] =>
  run(disk, listSlots(run(disk, readHeader()))).map(({ slot, node }) => `${slot} ${node}`);

const mailboxesOn = (disk: SimulatedDisk): readonly string[] =>
  run(disk, listSlots(run(disk, readHeader()))).map(
    ({ node, letter: mailbox }) => `${node}: ${mailbox?.message ?? 'nonsense'} of ${mailbox?.from ?? '?'}`,
  );

describe('disk slots', () => {
  test('have the same layout as in sbd', () => {
    const disk = newDisk();
    const head = [...disk.bytes.subarray(0, 49)];
    expect(new TextDecoder().decode(disk.bytes.slice(0, 8))).toBe('SBD_SBD_');
    expect(head.slice(8, 33)).toEqual(
      // version, slots, two bytes of padding, then sector size, watchdog, allocate, loop, msgwait; minor version
      [2, 255, 0, 0, 0, 0, 2, 0, 0, 0, 0, 5, 0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 10, 1],
    );
    run(disk, takeSlot('n1'));
    run(disk, writeMessage('n1', { message: 'off', from: 'n2' }));
    expect([...disk.bytes.subarray(512, 516)]).toEqual([1, 0x6e, 0x31, 0]);
    expect([...disk.bytes.subarray(1024, 1028)]).toEqual([3, 0x6e, 0x32, 0]);
  });

  test('support 4096-byte sectors', () => {
    const disk = new SimulatedDisk(4 * 1024 * 1024);
    const header = run(disk, createSlots(defaultDiskTimes, { sectorBytes: 4096, uuid }));
    run(disk, takeSlot('n1'));
    run(disk, takeSlot('n2'));
    expect(slotOffset(header, 1)).toBe(3 * 4096);
    expect(namesOn(disk)).toEqual(['0 n1', '1 n2']);
  });

  test.for([
    [512, 255],
    [4096, 127],
  ] as const)('with %i-byte sectors number %i, and stay within the first 1 MiB', ([sectorBytes, slots]) => {
    const disk = new SimulatedDisk(4 * 1024 * 1024);
    disk.bytes.fill(0xaa);
    const header = run(disk, createSlots(defaultDiskTimes, { sectorBytes, uuid }));
    expect(header.slots).toBe(slots);
    for (let index = 0; index < slots; index++) run(disk, takeSlot(`n${index}`));
    expect(() => run(disk, takeSlot('late'))).toThrow(`all ${slots} slots are in use`);
    expect(disk.bytes.subarray(slotAreaBytes).every((byte) => byte === 0xaa)).toBe(true);
  });

  test('are invalid if their initialisation was interrupted', () => {
    const disk = newDisk();
    const making = new Running(disk, createSlots(defaultDiskTimes, { sectorBytes: 512, uuid }));
    making.step();
    making.step();
    expect(decodeHeader(disk.bytes).ok).toBe(false);
  });

  test('are allocated once per node, ignoring case', () => {
    const disk = newDisk();
    run(disk, takeSlot('alpha'));
    expect(run(disk, takeSlot('Alpha')).taken.slot).toBe(0);
    expect(namesOn(disk)).toEqual(['0 alpha']);
  });

  test('are limited to 255', () => {
    const disk = newDisk();
    for (let index = 1; index <= 255; index++) run(disk, takeSlot(`n${index}`));
    expect(() => run(disk, takeSlot('n256'))).toThrow('all 255 slots are in use');
  });

  test('go to the node whose name is there after the pause, if two allocate the same one', () => {
    const disk = newDisk();
    const two = [new Running(disk, takeSlot('n1')), new Running(disk, takeSlot('n2'))];
    while (!two.every((one) => one.isOver)) for (const one of two) one.step();
    expect(namesOn(disk)).toHaveLength(2);
    expect(new Set(two.map((one) => one.value.taken.slot))).toEqual(new Set([0, 1]));
  });

  test('reject names that are too long', () => {
    expect(() => run(newDisk(), takeSlot('x'.repeat(64)))).toThrow(DiskError);
    expect(() => run(newDisk(), takeSlot(''))).toThrow(DiskError);
  });
});

describe('a disk message', () => {
  test('requires the target to have a slot', () => {
    const disk = newDisk();
    run(disk, takeSlot('n2'));
    run(disk, writeMessage('n2', { message: 'reset', from: 'n1' }));
    expect(mailboxesOn(disk)).toEqual(['n2: reset of n1']);
    expect(() => run(disk, writeMessage('ghost', { message: 'reset', from: 'n1' }))).toThrow('ghost has no slot');
  });

  test('fails if the disk does not retain it', () => {
    const disk = newDisk();
    run(disk, takeSlot('n2'));
    const posting = new Running(disk, writeMessage('n2', { message: 'reset', from: 'n1' }));
    while (disk.writes < 6) posting.step();
    disk.bytes.fill(0, mailboxOffset(run(disk, readHeader()), 0), 2000); // another writer, or a faulty disk
    expect(() => {
      while (!posting.isOver) posting.step();
    }).toThrow('did not retain');
  });

  test('that is torn counts as unwritten, and its reader ignores it', () => {
    const disk = newDisk();
    const { header, taken } = run(disk, takeSlot('n2'));
    disk.bytes.fill(0xff, mailboxOffset(header, 0), mailboxOffset(header, 0) + 512);
    expect(run(disk, checkMailbox(header, taken))).toBeUndefined();
    disk.tearAfterBytes = 1;
    expect(() => run(disk, writeMessage('n2', { message: 'reset', from: 'n1' }))).toThrow('power lost');
  });
});

describe('a message and a watcher that withdraws its note', () => {
  test('never miss each other, in any interleaving', () => {
    let isOver = false;
    for (let before = 0; !isOver; before++) {
      const disk = newDisk();
      const { header, taken } = run(disk, takeSlot('n2'));
      run(disk, noteWatcher(header, taken, { isArmed: true, deathS: 7 }));
      const posting = new Running(disk, writeMessage('n2', { message: 'reset', from: 'n1' }));
      for (let step = 0; step < before; step++) posting.step();
      isOver = posting.isOver;
      run(disk, noteWatcher(header, taken, { isArmed: false, deathS: 0 }));
      const found = run(disk, checkMailbox(header, taken));
      while (!posting.isOver) posting.step();
      const isKnown = posting.value.taken.watcher?.isArmed === false;
      expect(isKnown || found?.message === 'reset', `after ${before} steps of the message`).toBe(true);
    }
  });
});

describe('a watcher’s poll', () => {
  test('sees everything written before it started', () => {
    const disk = newDisk();
    const { header, taken } = run(disk, takeSlot('n2'));
    expect(run(disk, checkMailbox(header, taken))).toEqual({ message: 'clear', from: '' });
    run(disk, writeMailbox(header, 0, { message: 'off', from: 'n1' }));
    expect(run(disk, checkMailbox(header, taken))).toEqual({ message: 'off', from: 'n1' });
  });

  test.for([
    ['was wiped', (disk: SimulatedDisk): unknown => disk.bytes.fill(0)],
    [
      'was reinitialised',
      (disk: SimulatedDisk) => run(disk, createSlots(defaultDiskTimes, { sectorBytes: 512, uuid: 'ff'.repeat(16) })),
    ],
    [
      'gave this slot to another node',
      (disk: SimulatedDisk): unknown => disk.bytes.set(encodeSlot({ node: 'n3' }, 512), 512),
    ],
    ['breaks', (disk: SimulatedDisk): unknown => (disk.isBroken = true)],
  ] as const)('fails on a disk that %s', ([, spoil]) => {
    const disk = newDisk();
    const { header, taken } = run(disk, takeSlot('n2'));
    spoil(disk);
    expect(() => run(disk, checkMailbox(header, taken))).toThrow(DiskError);
  });

  test('can write a note, which sbd ignores and which is invalid if torn', () => {
    const disk = newDisk();
    const { header, taken } = run(disk, takeSlot('n2'));
    run(disk, noteWatcher(header, taken, { isArmed: true, deathS: 10 }));
    expect(run(disk, takeSlot('n2')).taken.watcher).toEqual({ isArmed: true, deathS: 10 });
    expect([...disk.bytes.subarray(512, 577)]).toEqual([1, 0x6e, 0x32, ...Array.from({ length: 62 }, () => 0)]);
    const next = new SimulatedDisk();
    next.bytes.set(disk.bytes);
    next.tearAfterBytes = 271;
    expect(() => run(next, noteWatcher(header, taken, { isArmed: true, deathS: 300 }))).toThrow('power lost');
    expect(run(next, takeSlot('n2')).taken.watcher).toBeUndefined();
    run(disk, noteWatcher(header, taken, undefined));
    expect(run(disk, takeSlot('n2')).taken.watcher).toBeUndefined();
  });
});
