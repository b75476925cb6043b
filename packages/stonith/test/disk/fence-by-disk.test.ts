import { describe, expect, test } from 'vitest';
import { type DiskCommand, type DiskResponse, runDiskCommand } from '../../src/disk/disk-command.ts';
import { type FenceAnswer, fenceByDisk } from '../../src/disk/fence-by-disk.ts';
import { defaultDiskTimes, type DiskMessage, type WatcherNote } from '../../src/disk/layout.ts';
import {
  createSlots,
  DiskError,
  listSlots,
  noteWatcher,
  readHeader,
  takeSlot,
  writeMessage,
} from '../../src/disk/procedures.ts';
import { run, SimulatedDisk } from './simulated-disk.ts';

const armed = { isArmed: true, deathS: 12 };

/** A disk with slots for n3 and for the target, n2. */
function diskWith(note: WatcherNote | undefined, times = defaultDiskTimes): SimulatedDisk {
  const disk = new SimulatedDisk();
  run(disk, createSlots(times, { sectorBytes: 512, uuid: '01'.repeat(16) }));
  run(disk, takeSlot('n3'));
  const { header, taken } = run(disk, takeSlot('n2'));
  if (note !== undefined) run(disk, noteWatcher(header, taken, note));
  return disk;
}

const brokenDisk = (): SimulatedDisk => Object.assign(new SimulatedDisk(), { isBroken: true });
const messageOn = (disk: SimulatedDisk): string | undefined =>
  run(disk, listSlots(run(disk, readHeader())))[1]?.letter?.message;
const post = (disk: SimulatedDisk, message: DiskMessage, node = 'n2'): void =>
  void run(disk, writeMessage(node, { message, from: 'n3' }));

interface Circumstances {
  readonly watcher?: 'assumed';
  readonly beforeWrite?: () => void;
  readonly duringWait?: () => void;
}

function agent(
  action: string,
  disks: readonly SimulatedDisk[],
  { watcher, beforeWrite, duringWait }: Circumstances = {},
): FenceAnswer & { readonly waitedMs: number; readonly reports: readonly string[] } {
  const respond = (disk: string, command: DiskCommand): DiskResponse => {
    if (command.type === 'post') beforeWrite?.();
    try {
      return { disk, found: run(disks[Number(disk)] ?? brokenDisk(), runDiskCommand(command, 512)) };
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return { disk, problem: error.message };
    }
  };
  const reports: string[] = [];
  const procedure = fenceByDisk(action, {
    disks: Object.keys(disks),
    target: 'n2',
    sender: 'n1',
    watcher: watcher ?? 'known',
    report: (text) => reports.push(text),
  });
  let waitedMs = 0;
  let step = procedure.next([]);
  while (step.done !== true) {
    const { value } = step;
    if (value.type === 'pause') {
      waitedMs += value.ms;
      duringWait?.();
    }
    step = procedure.next(
      value.type === 'pause' ? [] : value.disks.map((disk) => respond(disk, value.commandFor(disk))),
    );
  }
  return { ...step.value, waitedMs, reports };
}

describe('fencing', () => {
  test.for([
    ['reboot', 'reset'],
    ['off', 'off'],
  ] as const)('by %s writes "%s", and succeeds after the time that the reset takes', ([action, message]) => {
    const disk = diskWith(armed);
    const reports = [`wrote "${message}" for n2; waiting 12 s for it to take effect`];
    expect(agent(action, [disk])).toEqual({ code: 0, waitedMs: 12_000, reports });
    expect(messageOn(disk)).toBe(message);
  });

  test('succeeds with two of three disks, and reports the third', () => {
    const { code, reports } = agent('reboot', [diskWith(armed), brokenDisk(), diskWith(armed)]);
    expect([code, reports[0]]).toEqual([0, '1 input/output error']);
  });

  test.for([
    ['a majority is unreadable', armed, 2, 'only 1 of 3 disks'],
    ['the target has no watchdog', { isArmed: false, deathS: 0 }, 0, 'it has no watchdog'],
    ['its watchdog is not recorded', undefined, 0, 'recorded on only 0 of 1 disks'],
  ] as const)('writes no message if %s', ([, note, broken, complaint]) => {
    const disk = diskWith(note);
    const answer = agent('reboot', [disk, ...Array.from({ length: broken }, brokenDisk)]);
    expect(answer).toMatchObject({ code: 1, complaint: expect.stringContaining(complaint) });
    expect(messageOn(disk)).not.toBe('reset');
  });

  test('needs no record of the watchdog if the configuration vouches for it', () => {
    expect(agent('reboot', [diskWith(undefined)], { watcher: 'assumed' })).toMatchObject({ code: 0, waitedMs: 10_000 });
  });

  test('fails without waiting if the write fails', () => {
    const disk = diskWith(armed);
    const answer = agent('reboot', [disk], { beforeWrite: () => void (disk.isBroken = true) });
    expect(answer).toMatchObject({ code: 1, waitedMs: 0, complaint: expect.stringContaining('only 0 of 1 disks') });
  });

  test.for([
    ['overwritten', (disk: SimulatedDisk): void => post(disk, 'test'), '0: "test" from n3'],
    ['unreadable', (disk: SimulatedDisk): void => void (disk.isBroken = true), '0: input/output error'],
  ] as const)('fails if the message is %s on a disk that the majority needs', ([, spoil, complaint]) => {
    const spoiled = (third: WatcherNote | undefined): FenceAnswer => {
      const first = diskWith(armed);
      return agent('reboot', [first, diskWith(armed), diskWith(third)], { duringWait: () => spoil(first) });
    };
    expect(spoiled(armed).code).toBe(0);
    expect(spoiled(undefined)).toMatchObject({ code: 1, complaint: expect.stringContaining(complaint) });
  });
});

test('"on" clears the message, and needs a majority', () => {
  const disk = diskWith(armed);
  post(disk, 'reset');
  expect(agent('on', [disk, diskWith(armed), brokenDisk()]).code).toBe(0);
  expect(messageOn(disk)).toBe('clear');
  expect(agent('on', [disk, brokenDisk(), brokenDisk()]).code).toBe(1);
});

test('"status" reports off while any disk has a reset message for the target', () => {
  const [first, second] = [diskWith(armed), diskWith(armed)];
  post(first, 'reset', 'n3');
  post(first, 'test');
  expect(agent('status', [first, second]).code).toBe(0);
  post(first, 'reset');
  expect(agent('status', [first, second]).code).toBe(2);
  expect(agent('status', [first, brokenDisk()])).toMatchObject({ code: 1, complaint: '1 input/output error' });
});

test('"list" names each node once, and needs a majority', () => {
  expect(agent('list', [diskWith(armed), diskWith(armed), brokenDisk()])).toMatchObject({ code: 0, out: 'n3,\nn2,' });
  expect(agent('list', [diskWith(armed), brokenDisk()]).code).toBe(1);
});

test('"monitor" needs a majority of disks with the same timeouts', () => {
  const disk = diskWith(armed);
  expect(agent('monitor', [disk])).toEqual({ code: 0, waitedMs: 0, reports: [] });
  expect(agent('monitor', [disk, disk, brokenDisk()])).toMatchObject({ code: 0, complaint: '2 input/output error' });
  expect(agent('monitor', [disk, brokenDisk()]).code).toBe(1);
  expect(agent('monitor', [disk, diskWith(armed, { ...defaultDiskTimes, msgwaitS: 20 })]).code).toBe(1);
});
