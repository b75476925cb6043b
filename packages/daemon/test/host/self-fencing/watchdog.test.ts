/**
 * Linux feeds a watchdog when its device is closed or opened. A named pipe stands in for the device: its reader sees
 * the end of the file exactly when no process has it open for writing.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isOver } from '@systole/linux/processes/process-stat';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Holder, previousHolder, stopHolder } from '../../../src/host/self-fencing/watchdog-holder.ts';
import { Watchdog } from '../../../src/host/self-fencing/watchdog.ts';

const source = join(import.meta.dirname, '../../../src/host/self-fencing/watchdog.ts');
let run = '';
let path = '';
let reader = 0;

beforeEach(() => {
  run = mkdtempSync(join(tmpdir(), 'systole-watchdog-'));
  path = join(run, 'device');
  execFileSync('mkfifo', [path]);
  reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
});
afterEach(() => {
  const holder = previousHolder(run);
  if (holder !== undefined) stopHolder(run, holder);
  closeSync(reader);
  rmSync(run, { recursive: true });
});

/** The bytes written since the last call or, if there are none, whether any process has the device open. */
function device(): string {
  const buffer = Buffer.alloc(16);
  try {
    return buffer.toString('utf8', 0, readSync(reader, buffer)) || 'closed';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
    return 'open';
  }
}

const open = (wantedS = 5): Promise<Watchdog> =>
  Watchdog.open({ path, wantedS, run, problem: (error) => expect.unreachable(String(error)) });

/** Opens the watchdog in a process that is then killed. */
function crash(): Holder {
  const script = `const { Watchdog } = await import(${JSON.stringify(source)});
    await Watchdog.open({ ...${JSON.stringify({ path, wantedS: 5, run })}, problem: console.error });
    process.kill(process.pid, 'SIGKILL');`;
  expect(spawnSync(process.execPath, ['--input-type=module', '--eval', script]).signal).toBe('SIGKILL');
  return previousHolder(run) ?? expect.unreachable('no holder was recorded');
}

test('a crash does not close the device, and a restarted daemon takes it over only to feed it', async () => {
  const first = crash();
  expect(device()).toBe('open');
  const watchdog = await open();
  expect(isOver(first.pid, first.startTicks)).toBe(false);
  watchdog.feed();
  expect(isOver(first.pid, first.startTicks)).toBe(true);
  expect(device()).toBe('.');
  expect(previousHolder(run)?.pid).toBeDefined();
  watchdog.disarm();
  expect([device(), device(), previousHolder(run)]).toEqual(['V', 'closed', undefined]);
});

test('a restarted daemon does not open the device even if the holder was killed too', async () => {
  const first = crash();
  stopHolder(run, first);
  writeFileSync(join(run, 'watchdog-holder'), JSON.stringify(first));
  const watchdog = await open();
  expect(device()).toBe('closed');
  watchdog.disarm();
  expect([device(), device()]).toEqual(['V', 'closed']);
});

test('a changed timeout is applied at startup', async () => {
  const first = crash();
  const watchdog = await open(10);
  expect(isOver(first.pid, first.startTicks)).toBe(true);
  expect(previousHolder(run)?.wantedS).toBe(10);
  watchdog.disarm();
});

test('a record from before a reboot is ignored', async () => {
  const stale = { path, wantedS: 5, boot: 'earlier', pid: process.pid, startTicks: '' };
  writeFileSync(join(run, 'watchdog-holder'), JSON.stringify(stale));
  const watchdog = await open();
  expect(device()).toBe('open');
  watchdog.disarm();
});
