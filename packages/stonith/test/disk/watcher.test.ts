import { describe, expect, test } from 'vitest';
import { defaultDiskTimes, type DiskMessage } from '../../src/disk/layout.ts';
import { createSlots, listSlots, writeMessage, readHeader, takeSlot } from '../../src/disk/procedures.ts';
import { firstPollMs, Watcher, type WatcherEvent, type WatcherOptions } from '../../src/disk/watcher.ts';
import { run, SimulatedDisk } from './simulated-disk.ts';

const uuid = '01'.repeat(16);

/** By default, a machine that has just booted, with an unread message on its disk. */
class Scene {
  readonly disk = new SimulatedDisk();
  readonly deaths: string[] = [];
  readonly events: WatcherEvent[] = [];
  nowMs = 1000;
  readonly watcher: Watcher;

  constructor(options: Partial<WatcherOptions> = {}) {
    run(this.disk, createSlots(defaultDiskTimes, { sectorBytes: 512, uuid }));
    run(this.disk, takeSlot('n2'));
    this.post('reset');
    this.watcher = new Watcher({
      node: 'n2',
      hasBooted: true,
      start: 'always',
      nowMs: () => this.nowMs,
      reset: (how) => {
        this.deaths.push(how);
        return undefined;
      },
      report: (event) => this.events.push(event),
      ...options,
    });
  }

  post(message: DiskMessage): void {
    run(this.disk, writeMessage('n2', { message, from: 'n1' }));
  }

  /** Runs a round, and returns the types of its events. */
  look(): readonly string[] {
    this.events.length = 0;
    run(this.disk, this.watcher.round());
    return this.events.map(({ type }) => type);
  }

  get note(): unknown {
    return run(this.disk, listSlots(run(this.disk, readHeader())))[0]?.watcher;
  }

  get mailbox(): unknown {
    return run(this.disk, listSlots(run(this.disk, readHeader())))[0]?.letter;
  }
}

describe('after a boot, a watcher treats a fencing message as', () => {
  test('already obeyed if it reads it immediately, and reports that', () => {
    const scene = new Scene();
    scene.look();

    expect(scene.deaths).toEqual([]);
    expect(scene.mailbox).toEqual({ message: 'clear', from: 'n2' });
  });

  test('already obeyed if the disk appears slightly late, because the node waits for it', () => {
    const scene = new Scene();
    scene.disk.isBroken = true;
    scene.look();
    scene.disk.isBroken = false;
    scene.nowMs += firstPollMs / 2;
    scene.look();

    expect(scene.deaths).toEqual([]);
  });

  test('addressed to this incarnation if the disk responds later than that', () => {
    const scene = new Scene();
    scene.nowMs += firstPollMs;
    scene.look();

    expect(scene.deaths).toEqual(['reset']);
  });
});

describe('a starting watcher', () => {
  test('leaves the message in place, and watches nothing, if the node must stay down', () => {
    const scene = new Scene({ start: 'clean' });
    expect(scene.look()).toEqual(['refused']);
    expect(scene.mailbox).toEqual({ message: 'reset', from: 'n1' });
  });

  test('obeys the message if only the daemon has restarted, and reports a reset that fails', () => {
    const scene = new Scene({ hasBooted: false, reset: () => 'no sysrq' });
    scene.look();
    expect(scene.events[0]).toEqual({ type: 'resetting', how: 'reset', from: 'n1', problem: 'no sysrq' });
    expect(scene.watcher.isOver).toBe(true);
  });

  test('removes the signature of an earlier boot', () => {
    const scene = new Scene({ hasBooted: false });
    scene.post('clear');
    scene.look();
    expect(scene.mailbox).toEqual({ message: 'clear', from: '' });
  });
});

describe('a running watcher', () => {
  const note = { isArmed: true, deathS: 10 };

  function running(): Scene {
    const scene = new Scene();
    expect(scene.look()).toEqual(['ready', 'looked']);
    return scene;
  }

  test.for([
    ['off', ['resetting', 'looked'], 'off'],
    ['exit', ['leave', 'looked'], 'exit'],
    ['test', ['remark', 'looked'], 'clear'],
  ] as const)('answers the message %s', ([message, events, left]) => {
    const scene = running();
    scene.post(message);
    expect(scene.look()).toEqual(events);
    expect(scene.mailbox).toMatchObject({ message: left });
  });

  test('reports a failed disk once, and obeys a message that it finds when the disk returns', () => {
    const scene = running();
    scene.post('reset');
    scene.disk.isBroken = true;
    expect([scene.look(), scene.look()]).toEqual([['problem'], []]);
    expect(run(scene.disk, scene.watcher.round())).toBe(false);
    scene.disk.isBroken = false;
    expect(scene.look().slice(0, 2)).toEqual(['resetting', 'ready']);
    expect(scene.mailbox).toEqual({ message: 'reset', from: 'n1' });
    scene.disk.isBroken = true;
    expect(scene.look()).toEqual(['problem']);
  });

  test('writes its note once, and again after the disk was reopened', () => {
    const scene = running();
    scene.watcher.note({ note, uuid });
    expect([scene.look(), scene.look()]).toEqual([['looked', 'noted'], ['looked']]);
    expect(scene.note).toEqual(note);
    scene.disk.isBroken = true;
    scene.look();
    scene.disk.isBroken = false;
    expect(scene.look()).toEqual(['ready', 'looked', 'noted']);
  });

  test('reads the mailbox again after writing its note', () => {
    const scene: Scene = new Scene({ report: ({ type }) => type === 'looked' && scene.post('reset') });
    scene.watcher.note({ note, uuid });
    scene.look();
    expect(scene.deaths).toEqual(['reset']);
  });

  test('writes no note once it is resetting', () => {
    const scene = running();
    scene.watcher.note({ note, uuid });
    scene.post('reset');
    expect(scene.look()).toEqual(['resetting', 'looked']);
  });

  test('reports a disk that was initialized again, and writes no note to it', () => {
    const scene = running();
    scene.watcher.note({ note, uuid });
    run(scene.disk, createSlots({ ...defaultDiskTimes, loopS: 2 }, { sectorBytes: 512, uuid: '02'.repeat(16) }));
    expect([scene.look(), scene.look()]).toEqual([
      ['problem', 'remade'],
      ['ready', 'looked'],
    ]);
    expect(scene.watcher.pauseMs).toBe(2000);
  });
});
