import { describe, expect, test } from 'vitest';
import { defaultDiskTimes } from '../../src/disk/layout.ts';
import { createSlots, listSlots, writeMessage, readHeader, takeSlot } from '../../src/disk/procedures.ts';
import { firstPollMs, Watcher } from '../../src/disk/watcher.ts';
import { run, SimulatedDisk } from './simulated-disk.ts';

/** A machine that has just booted, with an unread message on its disk. */
class Scene {
  readonly disk = new SimulatedDisk();
  readonly deaths: string[] = [];
  nowMs = 1000;
  readonly watcher: Watcher;

  constructor() {
    run(this.disk, createSlots(defaultDiskTimes, { sectorBytes: 512, uuid: '01'.repeat(16) }));
    run(this.disk, takeSlot('n2'));
    run(this.disk, writeMessage('n2', { message: 'reset', from: 'n1' }));
    this.watcher = new Watcher({
      node: 'n2',
      hasBooted: true,
      start: 'always',
      nowMs: () => this.nowMs,
      reset: (how) => {
        this.deaths.push(how);
        return undefined;
      },
      report: () => undefined,
    });
  }

  look(): void {
    run(this.disk, this.watcher.round());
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
