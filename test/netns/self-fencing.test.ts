import { spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run, tryRun } from '../lab/command.ts';
import { type Guest, startGuest } from '../lab/guest/guest.ts';
import { programs } from '../lab/pacemaker.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const reason = notHere ?? needs('/usr/bin/linux.uml', '/usr/sbin/sbd').unmet;

const minutes = 60_000;
/** The watchdog timeout that the guest sets. */
const countdownMs = 5000;
/** The watchdog timeout that the guest sets when it runs two daemons. */
const busyCountdownMs = 10_000;
/** softdog and the guest's clock are coarse, and the host may be busy. */
const slackMs = 6000;

let folder = '';
/** The guest's disk. Programs on the host access it through a loop device, bypassing all caches. */
let disk = '';
let loop = '';

beforeAll(async () => {
  if (reason !== undefined) return;
  folder = mkdtempSync(join(tmpdir(), 'systole-self-fencing-'));
  disk = join(folder, 'disk');
  closeSync(openSync(disk, 'w'));
  truncateSync(disk, 1024 * 1024);
  loop = (await run(['losetup', '-f', '--show', '--direct-io=on', disk])).trim();
});
afterAll(() => {
  if (loop !== '') spawnSync('losetup', ['-d', loop]);
  if (folder !== '') rmSync(folder, { recursive: true, force: true });
});

const program = 'test/netns/guest/self-fencing.ts';

const scene = (name: string, ...disks: readonly string[]): Guest =>
  startGuest([program, programs, name], { seconds: 300, ...(disks[0] === undefined ? {} : { disk: disks[0] }) });

/** How long the guest keeps running, up to `limitMs`. */
async function livesOn(guest: Guest, limitMs: number): Promise<number> {
  const begin = performance.now();
  const code = await Promise.race([
    guest.ended,
    new Promise<'alive'>((resolve) => setTimeout(() => resolve('alive'), limitMs)),
  ]);
  expect(code, `after ${limitMs} ms`).toBe(125);
  return performance.now() - begin;
}

async function fenceDisk(action: string, watcher: 'known' | 'assumed' = 'known') {
  const input = `action=${action}\nplug=n1\ndevices=${loop}\nwatcher=${watcher}\n`;
  const environment = { ...process.env, SYSTOLE_NODE: process.execPath };
  return tryRun([join(root, 'packages', 'stonith', 'agents', 'fence_disk')], { input, environment });
}

describe('a machine with a real watchdog', skipIf(reason), () => {
  test(
    'keeps running while its daemon does and after a graceful shutdown, and resets when the daemon freezes',
    async () => {
      await using guest = scene('stopped');
      await guest.found('alive for three countdowns');
      expect(await guest.found('exit status')).toBe(0);
      await guest.found('alive for two countdowns after it has left');
      await guest.found('stops');
      expect(await livesOn(guest, countdownMs + slackMs)).toBeGreaterThan(countdownMs - 1500);
    },
    3 * minutes,
  );

  test(
    'resets one timeout after the last feed, although the owner of the watchdog crashes and is restarted',
    { timeout: 3 * minutes },
    async () => {
      await using guest = scene('crashes');
      expect(await guest.ended).toBe(125);
      expect(guest.all.get('crashes')).toBe(1);
    },
  );

  test(
    'resets when it has lost quorum and cannot stop its resources',
    async () => {
      await using guest = scene('unquorate');
      await guest.found('alive with quorum');
      await guest.found('alone');
      // Detecting the loss takes half a second, after which the watchdog is no longer fed.
      await livesOn(guest, 1000 + busyCountdownMs + slackMs);
    },
    5 * minutes,
  );

  test(
    'reads the messages that sbd writes to its disk, and resets on a poison pill, which confirms the fencing',
    { timeout: 3 * minutes },
    async () => {
      await run(['sbd', '-d', loop, '-1', '2', '-4', '4', 'create']);
      expect((await fenceDisk('off')).code).toBe(1); // the node has no slot
      await using guest = scene('watches', disk);
      await guest.found('watches');
      await run(['sbd', '-d', loop, '-n', 'host', 'message', 'n1', 'test']);
      expect(await run(['sbd', '-d', loop, 'list'])).toMatch(/n1\tclear\t$/m);
      expect((await fenceDisk('status')).code).toBe(0);
      const begin = performance.now();
      const fencing = fenceDisk('reboot');
      const lived = await livesOn(guest, 5000 + slackMs);
      const { code, stderr } = await fencing;
      expect({ code, stderr }).toMatchObject({ code: 0 });
      // Success is reported only after the reset, and not before the wait time has passed.
      expect(performance.now() - begin).toBeGreaterThan(Math.max(lived, 4000));
      expect((await fenceDisk('status')).code).toBe(2);
    },
  );

  test(
    "whose disk sbd watches resets on Systole's message, which confirms the fencing only with watcher=assumed",
    { timeout: 3 * minutes },
    async () => {
      await run(['sbd', '-d', loop, '-1', '2', '-4', '4', 'create']);
      // Allocating a slot takes as long as sbd's watchdog timeout, after which it would give up.
      await run(['sbd', '-d', loop, 'allocate', 'n1']);
      await using guest = scene('sbd', disk);
      await guest.found('watches');
      const [{ code, stderr }] = await Promise.all([fenceDisk('reboot', 'assumed'), livesOn(guest, 5000 + slackMs)]);
      expect({ code, stderr }).toMatchObject({ code: 0 });
      expect((await fenceDisk('off')).stderr).toContain('may survive the message');
    },
  );
});
