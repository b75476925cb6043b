/**
 * What one run of the daemon leaves on its disks, and how the next run handles it. Uses real threads, files as disks
 * and a fake watchdog. A run that crashes revokes nothing.
 */
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  createSlots,
  type DiskProcedure,
  type DiskTimes,
  encodeSlot,
  mailboxOffset,
  listSlots,
  noteWatcher,
  writeMessage,
  readHeader,
  slotOffset,
} from '@systole/stonith';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { diskFolder, newDiskFile } from '../../../../../test/support/disk-folder.ts';
import { Sectors } from '../../../src/host/disk/sectors.ts';
import { RecordStore } from '../../../src/host/storage/record-store.ts';
import type { Logger } from '../../../../linux/src/system/log.ts';
import { SelfFencing } from '../../../src/host/self-fencing/self-fencing.ts';

const quick: DiskTimes = { watchdogS: 2, allocateS: 0, loopS: 0, msgwaitS: 4 };
const directory = diskFolder('notes');
const runs: SelfFencing[] = [];
let count = 0;

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});
afterEach(async () => {
  for (const run of runs.splice(0)) await run.end(false);
});

function on<Value>(path: string, procedure: DiskProcedure<Value>): Value {
  const sectors = Sectors.open(path);
  try {
    return sectors.run(procedure);
  } finally {
    sectors.close();
  }
}

function makeSlots(path: string): void {
  count += 1;
  on(path, createSlots(quick, { sectorBytes: 512, uuid: count.toString(16).padStart(32, '0') }));
}

function newDisk(): string {
  const path = newDiskFile(directory, `disk${count}`);
  makeSlots(path);
  return path;
}

const slotsOn = (path: string) => on(path, listSlots(on(path, readHeader())));
const noteOn = (path: string) => slotsOn(path).find(({ node }) => node === 'n1')?.watcher;

/** A machine with a state directory and successive runs of the daemon. */
class Machine {
  readonly state = mkdtempSync(join(directory, 'state-'));
  readonly trigger = join(this.state, 'trigger');
  readonly said: string[] = [];
  disarmed = 0;
  fed = 0;
  readonly expected: unknown[] = [];

  async start({
    disks,
    countdownS,
    hasBooted = true,
    save,
    whileArming = () => Promise.resolve(),
  }: {
    readonly disks?: readonly string[];
    /** The watchdog timeout; absent if there is no watchdog. */
    readonly countdownS?: number;
    readonly hasBooted?: boolean;
    readonly whileArming?: () => Promise<void>;
    readonly save?: (store: RecordStore, name: string, content: string) => Promise<void>;
  }): Promise<SelfFencing> {
    const store = await RecordStore.open(this.state, () => undefined);
    const say = (_fields: unknown, text: string): void => void this.said.push(text);
    const run = await SelfFencing.prepare({
      node: 'n1',
      ...(countdownS === undefined ? {} : { watchdog: '/dev/watchdog' }),
      openWatchdog: async () => {
        await whileArming();
        return { feed: () => void (this.fed += 1), disarm: () => void (this.disarmed += 1), countdownS };
      },
      ...(disks === undefined ? {} : { disks: { devices: disks, start: 'always', timeoutAction: 'reset' } }),
      hasBooted,
      run: this.state,
      store: {
        load: (name) => store.load(name),
        save: (name, content) => (save ?? ((to, ...rest) => to.save(...rest)))(store, name, content),
      },
      trigger: this.trigger,
      log: { info: say, warn: say, error: say, fatal: say } as unknown as Logger,
      expectReset: (_cause, isWatchdogTest) => void this.expected.push(isWatchdogTest),
      resetOverdue: (reason) => void this.said.push(`resets: ${reason}`),
      leave: (reason) => void this.said.push(`leaves: ${reason}`),
      fail: (reason) => void this.said.push(`fails: ${reason}`),
    });
    runs.push(run);
    const node = {
      mayFeedWatchdog: true,
      isWatchdogReliedOn: false,
      watchdogFencingMs: 0,
      isQuorumExclusive: true,
      isBeingFenced: false,
    };
    await run.begin(node, () => true);
    return run;
  }

  /** Simulates a power failure after the note has been written to the disk. */
  async breakOff(disk: string, countdownS = 3): Promise<void> {
    const run = await this.start({ disks: [disk], countdownS });
    await vi.waitFor(() => expect(run.report().disks[0]?.isArmed).toBe(true), 20_000);
    await vi.waitFor(async () => expect(await this.entered()).toHaveLength(1), 20_000);
    await run.end(false);
  }

  async entered(): Promise<readonly { readonly deathS: number }[]> {
    const loaded = await (await RecordStore.open(this.state, () => undefined)).load('disk-notes');
    return loaded.type === 'present' ? (JSON.parse(loaded.content) as { readonly deathS: number }[]) : [];
  }
}

test('a test starves the watchdog, and resets the machine if it does not fire', async () => {
  const machine = new Machine();
  const run = await machine.start({ countdownS: 1 });
  await expect.poll(() => machine.fed, { timeout: 20_000 }).toBeGreaterThan(0);
  run.testWatchdog('ordered');
  const { fed } = machine;
  expect(machine.expected).toEqual([true]);
  expect(machine.said.join()).not.toContain('resets');
  await expect.poll(() => machine.said.join(), { timeout: 20_000 }).toContain('resets: its watchdog had not fired');
  expect(machine.fed).toBe(fed);
});

describe('a watchdog note on a disk', () => {
  test('is recorded in the state directory before it is written', async () => {
    const disk = newDisk();
    const machine = new Machine();
    const atSave: unknown[] = [];
    const run = await machine.start({
      disks: [disk],
      countdownS: 3,
      save: (store, name, content) => {
        atSave.push(noteOn(disk));
        return store.save(name, content);
      },
    });
    await vi.waitFor(() => expect(noteOn(disk)).toEqual({ isArmed: true, deathS: 5 }), 20_000);
    expect(atSave).toEqual([undefined]);
    expect(await machine.entered()).toMatchObject([{ disk, deathS: 5 }]);
    await run.end(true);
    expect(noteOn(disk)?.isArmed).toBe(false);
    expect(await machine.entered()).toEqual([]);
  });

  test('is not written if it cannot be recorded', async () => {
    const disk = newDisk();
    const machine = new Machine();
    const run = await machine.start({ disks: [disk], countdownS: 3, save: () => Promise.reject(new Error('ENOSPC')) });
    await vi.waitFor(
      () => expect(machine.said.join()).toContain('watchdog record not written, because it cannot be saved'),
      20_000,
    );
    await run.end(true);
    expect(noteOn(disk)?.isArmed ?? false).toBe(false);
  });

  test('stays recorded if it could not be revoked at shutdown', async () => {
    const disk = newDisk();
    const machine = new Machine();
    const run = await machine.start({ disks: [disk], countdownS: 3 });
    await vi.waitFor(() => expect(noteOn(disk)?.isArmed).toBe(true), 20_000);
    const whole = readFileSync(disk);
    writeFileSync(disk, new Uint8Array(whole.length));
    await run.end(true);
    writeFileSync(disk, whole);
    expect(await machine.entered()).toHaveLength(1);
    expect(machine.said.join()).toContain("still has this node's watchdog record");
    await machine.start({});
    expect(noteOn(disk)?.isArmed).toBe(false);
  }, 30_000);
});

describe('after a crash, the next daemon', () => {
  test('without disks revokes the note before it joins', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    expect(noteOn(disk)?.isArmed).toBe(true);
    await machine.start({});
    expect(noteOn(disk)).toEqual({ isArmed: false, deathS: 0 });
    expect(await machine.entered()).toEqual([]);
  });

  test('with different disks revokes the note on the old one', async () => {
    const [before, now] = [newDisk(), newDisk()];
    const machine = new Machine();
    await machine.breakOff(before);
    await machine.start({ disks: [now], countdownS: 3 });
    expect(noteOn(before)?.isArmed).toBe(false);
    await vi.waitFor(() => expect(noteOn(now)?.isArmed).toBe(true), 20_000);
  });

  test.for(['entered and never written', 'taken back and not struck out'])(
    'accepts a note that was %s',
    async (how) => {
      const disk = newDisk();
      const machine = new Machine();
      await machine.breakOff(disk);
      if (how === 'entered and never written') makeSlotsAsBefore(disk);
      else {
        const header = on(disk, readHeader());
        for (const mine of slotsOn(disk)) on(disk, noteWatcher(header, mine, { isArmed: false, deathS: 0 }));
      }
      await machine.start({});
      expect(await machine.entered()).toEqual([]);
    },
  );

  test('does not join while a former disk is missing, and joins when it returns', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    renameSync(disk, `${disk}.away`);
    await expect(machine.start({})).rejects.toThrow(/cannot be removed: .*restore access to/);
    await expect(machine.start({ disks: [newDisk()], countdownS: 3 })).rejects.toThrow('cannot be removed');
    renameSync(`${disk}.away`, disk);
    await machine.start({});
    expect(noteOn(disk)?.isArmed).toBe(false);
  });

  test.for(['watched', 'not watched'])('does not join if a different disk has replaced one %s', async (how) => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    makeSlots(disk);
    const started = machine.start(how === 'watched' ? { disks: [disk], countdownS: 3 } : {});
    await expect(started).rejects.toThrow(/(is not the one|has been replaced) .*move the files disk-notes/);
    for (const file of ['disk-notes', 'disk-notes.copy', 'disk-notes.previous'])
      rmSync(join(machine.state, file), { force: true });
    await machine.start(how === 'watched' ? { disks: [disk], countdownS: 3 } : {});
  });

  test('leaves if a disk that was unreadable at startup turns out to be a different one', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    rmSync(disk);
    await machine.start({ disks: [disk], countdownS: 3 });
    newDiskFile(directory, disk.slice(directory.length + 1));
    makeSlots(disk);
    await vi.waitFor(() => expect(machine.said.join()).toContain('leaves: the disk at'), 20_000);
  });

  test('finds its slot at its current position, and leaves other slots alone', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    const header = on(disk, readHeader());
    const watcher = { isArmed: true, deathS: 9 };
    on(disk, writeSlot(0, 'n7'));
    on(disk, writeSlot(3, 'n1'));
    await machine.start({});
    expect(slotsOn(disk)).toMatchObject([
      { slot: 0, node: 'n7', watcher },
      { slot: 3, node: 'n1', watcher: { isArmed: false } },
    ]);
    function* writeSlot(slot: number, node: string): DiskProcedure<void> {
      yield { type: 'write', offset: slotOffset(header, slot), content: encodeSlot({ node, watcher }, 512) };
      yield { type: 'write', offset: mailboxOffset(header, slot), content: new Uint8Array(512) };
    }
  });

  test('without a watchdog records that on the disk before it joins', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    await machine.start({ disks: [disk] });
    expect(noteOn(disk)?.isArmed).toBe(false);
    expect(await machine.entered()).toEqual([]);
  });

  test('with a longer watchdog timeout records that on the disk before it joins', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk, 3);
    await machine.start({ disks: [disk], countdownS: 30 });
    expect(noteOn(disk)).toEqual({ isArmed: true, deathS: 32 });
    expect(await machine.entered()).toMatchObject([{ deathS: 32 }]);
  });

  test.for([{}, { countdownS: 30 }] as readonly { readonly countdownS?: number }[])(
    'that resets more slowly than noted (%j) does not join while the disk is missing',
    { timeout: 30_000 },
    async (options) => {
      const disk = newDisk();
      const machine = new Machine();
      await machine.breakOff(disk, 3);
      renameSync(disk, `${disk}.away`);
      await expect(machine.start({ disks: [disk], ...options })).rejects.toThrow('may still have a watchdog record');
      // Nothing has run since boot, so the machine need not be reset.
      expect(machine.disarmed).toBe('countdownS' in options ? 1 : 0);
      expect(await machine.entered()).toMatchObject([{ deathS: 5 }]);
    },
  );

  test('leaves the watchdog armed while services of the previous run may be running', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk, 3);
    renameSync(disk, `${disk}.away`);
    const started = machine.start({ disks: [disk], countdownS: 30, hasBooted: false });
    await expect(started).rejects.toThrow('may still have a watchdog record');
    expect(machine.disarmed).toBe(0);
  }, 30_000);

  test.for([3, 1])(
    'whose watchdog meets the noted timeout (%i s) joins although the disk is missing',
    async (countdownS) => {
      const disk = newDisk();
      const machine = new Machine();
      await machine.breakOff(disk, 3);
      renameSync(disk, `${disk}.away`);
      await machine.start({ disks: [disk], countdownS });
      expect(await machine.entered()).toMatchObject([{ deathS: 5 }]);
    },
  );

  test('does not join if it receives a reset message while arming its watchdog', async () => {
    const disk = newDisk();
    const machine = new Machine();
    const whileArming = async (): Promise<void> => {
      on(disk, writeMessage('n1', { message: 'reset', from: 'n2' }));
      await vi.waitFor(() => expect(machine.said.join()).toContain('fails: n2 sent "reset"'), 20_000);
    };
    await expect(machine.start({ disks: [disk], countdownS: 3, whileArming })).rejects.toThrow('n2 sent "reset"');
    expect(readFileSync(machine.trigger, 'utf8')).toBe('b');
    expect(machine.disarmed).toBe(0);
  });

  test('obeys a message on a former disk, unless the machine has rebooted since', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    on(disk, writeMessage('n1', { message: 'off', from: 'n2' }));
    await expect(machine.start({ hasBooted: false })).rejects.toThrow('n2 sent "off"');
    expect(readFileSync(machine.trigger, 'utf8')).toBe('o');
    rmSync(machine.trigger);
    await machine.start({});
    expect(existsSync(machine.trigger)).toBe(false);
  });

  test('does not join if the record of its notes is lost', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    for (const file of ['disk-notes', 'disk-notes.copy'])
      writeFileSync(join(machine.state, file), readFileSync(join(machine.state, file), 'utf8').slice(0, -4));
    await expect(machine.start({})).rejects.toThrow('no longer knows which disks');
  });
});

/** Restores the same disk with empty slots, as if the note had never been written. */
function makeSlotsAsBefore(path: string): void {
  const { uuid } = on(path, readHeader());
  on(path, createSlots(quick, { sectorBytes: 512, uuid }));
}
