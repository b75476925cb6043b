/**
 * What one run of a daemon leaves on its disks, and what the next one does about it. Real threads on disks that are files;
 * the watchdog is a fake, and a run that "breaks off" takes nothing back.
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

/** A machine: its state folder, and one run of the daemon after the other. */
class Machine {
  readonly state = mkdtempSync(join(directory, 'state-'));
  readonly trigger = join(this.state, 'trigger');
  readonly said: string[] = [];
  disarmed = 0;

  async start({
    disks,
    countdownS,
    hasBooted = true,
    save,
    whileArming = () => Promise.resolve(),
  }: {
    readonly disks?: readonly string[];
    /** Of the watchdog; absent: there is none. */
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
        return { feed: () => undefined, disarm: () => void (this.disarmed += 1), countdownS };
      },
      ...(disks === undefined ? {} : { disks: { devices: disks, start: 'always', timeoutAction: 'reset' } }),
      hasBooted,
      store: {
        load: (name) => store.load(name),
        save: (name, content) => (save ?? ((to, ...rest) => to.save(...rest)))(store, name, content),
      },
      trigger: this.trigger,
      log: { info: say, warn: say, error: say, fatal: say } as unknown as Logger,
      leave: (reason) => void this.said.push(`leaves: ${reason}`),
      fail: (reason) => void this.said.push(`fails: ${reason}`),
    });
    runs.push(run);
    const node = { mayFeedWatchdog: true, isWatchdogReliedOn: false, isQuorumExclusive: true, isBeingFenced: false };
    await run.begin(node, () => true);
    return run;
  }

  /** As after a power cut, once its note stood on the disk. */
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

describe('a note of a watchdog on a disk', () => {
  test('is entered in the state folder before it is written', async () => {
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

  test('is not written where it cannot be entered', async () => {
    const disk = newDisk();
    const machine = new Machine();
    const run = await machine.start({ disks: [disk], countdownS: 3, save: () => Promise.reject(new Error('ENOSPC')) });
    await vi.waitFor(
      () => expect(machine.said.join()).toContain('watchdog note not written, because it cannot be recorded'),
      20_000,
    );
    await run.end(true);
    expect(noteOn(disk)?.isArmed ?? false).toBe(false);
  });

  test('that could not be taken back at the end stays entered', async () => {
    const disk = newDisk();
    const machine = new Machine();
    const run = await machine.start({ disks: [disk], countdownS: 3 });
    await vi.waitFor(() => expect(noteOn(disk)?.isArmed).toBe(true), 20_000);
    const whole = readFileSync(disk);
    writeFileSync(disk, new Uint8Array(whole.length));
    await run.end(true);
    writeFileSync(disk, whole);
    expect(await machine.entered()).toHaveLength(1);
    expect(machine.said.join()).toContain('still says that this node has a watchdog');
    await machine.start({});
    expect(noteOn(disk)?.isArmed).toBe(false);
  }, 30_000);
});

describe('the next run after one that broke off', () => {
  test('without its disks takes the note back before it joins', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    expect(noteOn(disk)?.isArmed).toBe(true);
    await machine.start({});
    expect(noteOn(disk)).toEqual({ isArmed: false, deathS: 0 });
    expect(await machine.entered()).toEqual([]);
  });

  test('with other disks takes it back from the old one', async () => {
    const [before, now] = [newDisk(), newDisk()];
    const machine = new Machine();
    await machine.breakOff(before);
    await machine.start({ disks: [now], countdownS: 3 });
    expect(noteOn(before)?.isArmed).toBe(false);
    await vi.waitFor(() => expect(noteOn(now)?.isArmed).toBe(true), 20_000);
  });

  test.for(['entered and never written', 'taken back and not struck out'])(
    'is content with a note that was %s',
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

  test('does not join while a disk that it watches no more is gone, and does when it is back', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    renameSync(disk, `${disk}.away`);
    await expect(machine.start({})).rejects.toThrow(/cannot be revoked: .*restore access to/);
    await expect(machine.start({ disks: [newDisk()], countdownS: 3 })).rejects.toThrow('cannot be revoked');
    renameSync(`${disk}.away`, disk);
    await machine.start({});
    expect(noteOn(disk)?.isArmed).toBe(false);
  });

  test.for(['watched', 'not watched'])(
    'does not join where another disk stands in the place of one %s',
    async (how) => {
      const disk = newDisk();
      const machine = new Machine();
      await machine.breakOff(disk);
      makeSlots(disk);
      const started = machine.start(how === 'watched' ? { disks: [disk], countdownS: 3 } : {});
      await expect(started).rejects.toThrow(/(is not the one|has been replaced) .*delete the files disk-notes/);
      for (const file of ['disk-notes', 'disk-notes.copy', 'disk-notes.previous'])
        rmSync(join(machine.state, file), { force: true });
      await machine.start(how === 'watched' ? { disks: [disk], countdownS: 3 } : {});
    },
  );

  test('leaves when a disk that it could not read at the start turns out to be another', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    rmSync(disk);
    await machine.start({ disks: [disk], countdownS: 3 });
    newDiskFile(directory, disk.slice(directory.length + 1));
    makeSlots(disk);
    await vi.waitFor(() => expect(machine.said.join()).toContain('leaves: the disk at'), 20_000);
  });

  test('finds its slot where it is now, and leaves the slots of others alone', async () => {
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

  test('without its watchdog has said so on the disk before it joins', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    await machine.start({ disks: [disk] });
    expect(noteOn(disk)?.isArmed).toBe(false);
    expect(await machine.entered()).toEqual([]);
  });

  test('with a longer countdown has said so on the disk before it joins', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk, 3);
    await machine.start({ disks: [disk], countdownS: 30 });
    expect(noteOn(disk)).toEqual({ isArmed: true, deathS: 32 });
    expect(await machine.entered()).toMatchObject([{ deathS: 32 }]);
  });

  test.for([{}, { countdownS: 30 }] as readonly { readonly countdownS?: number }[])(
    'that kills itself slower than noted (%j) does not join while the disk is gone',
    { timeout: 30_000 },
    async (options) => {
      const disk = newDisk();
      const machine = new Machine();
      await machine.breakOff(disk, 3);
      renameSync(disk, `${disk}.away`);
      await expect(machine.start({ disks: [disk], ...options })).rejects.toThrow(
        'may still say that a watchdog resets this node',
      );
      // It has run nothing since its boot: the machine need not go down for it.
      expect(machine.disarmed).toBe('countdownS' in options ? 1 : 0);
      expect(await machine.entered()).toMatchObject([{ deathS: 5 }]);
    },
  );

  test('that goes on threatening while services of its previous run may run', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk, 3);
    renameSync(disk, `${disk}.away`);
    const started = machine.start({ disks: [disk], countdownS: 30, hasBooted: false });
    await expect(started).rejects.toThrow('may still say');
    expect(machine.disarmed).toBe(0);
  }, 30_000);

  test.for([3, 1])('whose watchdog keeps what was noted (%i s) joins though the disk is gone', async (countdownS) => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk, 3);
    renameSync(disk, `${disk}.away`);
    await machine.start({ disks: [disk], countdownS });
    expect(await machine.entered()).toMatchObject([{ deathS: 5 }]);
  });

  test('does not join when it is told to die while it arms its watchdog', async () => {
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

  test('obeys what was written to a disk that it watches no more, unless it has booted since', async () => {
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

  test('does not join when it is not known any more what was noted', async () => {
    const disk = newDisk();
    const machine = new Machine();
    await machine.breakOff(disk);
    for (const file of ['disk-notes', 'disk-notes.copy'])
      writeFileSync(join(machine.state, file), readFileSync(join(machine.state, file), 'utf8').slice(0, -4));
    await expect(machine.start({})).rejects.toThrow('no longer knows on which disks');
  });
});

/** As if the note had never been written: the same disk, with nothing in it. */
function makeSlotsAsBefore(path: string): void {
  const { uuid } = on(path, readHeader());
  on(path, createSlots(quick, { sectorBytes: 512, uuid }));
}
