/** Runs the real `lease-guard`. The tests renew or expire its lease by writing a time far from the present. */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { driverPath } from '@systole/ra';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ownPlaces } from '../../../../test/support/executor.ts';
import { LeaseGuards } from '../../src/host/leases/lease-guards.ts';
import { uptimeMs, writeRenewal } from '../../src/host/leases/renewal.ts';

const patiently = { timeout: 20_000 };
const durationMs = 600_000;
const awkward = `it's "$HOME"`;

function hostOf(program = driverPath(ownPlaces(), 'lease-guard')) {
  const work = mkdtempSync(join(tmpdir(), 'systole-leases-'));
  const [directory, log] = [join(work, 'leases'), join(work, 'log')];
  const seen = { descriptor: undefined as number | undefined, leases: [] as string[], events: [] as string[] };
  const detached = new Set<number>();
  writeFileSync(log, '');
  const open = (): LeaseGuards => {
    const guards = new LeaseGuards({
      directory,
      program,
      renewIn: (descriptor) => (seen.descriptor = descriptor),
      detach: (pid) => (detached.add(pid), () => void detached.delete(pid)),
      give: (input) =>
        input.type === 'leasesGuarded'
          ? seen.leases.push(input.leases)
          : seen.events.push(input.type === 'hint' ? input.resource : input.type),
      record: (_level, event) => seen.events.push(event),
    });
    onTestFinished(() => {
      guards.close(true);
      rmSync(work, { recursive: true, force: true, maxRetries: 3 });
    });
    return guards;
  };
  // Like a process that is blocked in a write, it does not exit before the end of the test.
  const command = (text: string) => ({
    argv: ['/bin/sh', '-c', 'echo "$TEXT" >>"$0"; while [ -d "$1" ]; do sleep 0.2; done', log, directory],
    environment: { TEXT: text, 'not-a-name': '' },
    stdin: '',
  });
  const guard = {
    service: 'wiki',
    targets: ['wiki-server'],
    durationMs,
    addresses: [command('address')],
    programs: [command(awkward)],
  };
  return {
    open,
    seen,
    detached,
    wanted: { type: 'guardLeases', guards: [guard], leases: 'wiki' } as const,
    expire: (descriptor = -1) => writeRenewal(descriptor, uptimeMs() - durationMs),
    lines: () => readFileSync(log, 'utf8').split('\n').slice(0, -1),
    files: () => readdirSync(directory),
    /** Runs a guard whose daemon is gone. */
    orphan: (file = '') =>
      spawn(program, [join(directory, file)], { stdio: ['ignore', 'pipe', 'ignore'] }).stdout.destroy(),
    pids: () =>
      execFileSync('sh', ['-c', 'grep -ls "$0/wik[i]" /proc/[0-9]*/cmdline; :', directory], { encoding: 'utf8' }).match(
        /\d+/gu,
      ) ?? [],
  };
}

test('an expired lease runs all commands repeatedly, although none exits and the daemon has stopped', async () => {
  const { open, seen, wanted, expire, lines } = hostOf();
  const guards = open();
  guards.replace(wanted);
  const { descriptor } = seen;
  guards.close(false);
  expire(descriptor);
  await expect.poll(() => lines().filter((line) => line === awkward).length, patiently).toBeGreaterThan(1);
  expect(lines()).toContain('address');
  expect(seen).toEqual({ descriptor: undefined, leases: ['wiki'], events: ['lease.enforced', 'wiki-server'] });
});

test('a guard kills nothing while its lease lasts, is restarted if it dies, and ends with a graceful stop', async () => {
  const { open, seen, wanted, lines, pids } = hostOf();
  const guards = open();
  guards.replace(wanted);
  await expect.poll(() => pids().length, patiently).toBe(1);
  execFileSync('sh', ['-c', 'kill -KILL "$@"; :', 'kill', ...pids()]);
  await expect.poll(() => seen.leases, patiently).toEqual(['wiki', '', 'wiki']);
  guards.close(true);
  await expect.poll(pids, patiently).toEqual([]);
  expect([lines(), seen.events]).toEqual([[], ['lease.failed']]);
});

test('a guard is outside the cgroup of the daemon, and enforces its lease although it was suspended', async () => {
  const { open, seen, wanted, lines, expire, detached } = hostOf();
  const guards = open();
  guards.replace(wanted);
  expect(detached.size).toBe(1);
  for (const pid of detached) process.kill(-pid, 'SIGSTOP');
  expire(seen.descriptor);
  await expect.poll(lines, patiently).toContain('address');
  guards.close(true);
  await expect.poll(() => detached.size, patiently).toBe(0);
});

test('a guard that is killed is replaced without a delay', async () => {
  const { open, seen, wanted, detached } = hostOf();
  open().replace(wanted);
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  for (const pid of detached) process.kill(-pid, 'SIGKILL');
  while (seen.leases.length < 3) await sleep(10);
  expect(timers.mock.calls.map(([, delayMs]) => delayMs)).toContain(0);
});

test('the next run of the daemon renews the old leases until it replaces them', () => {
  const { open, seen, wanted, files } = hostOf();
  const first = open();
  expect(seen.descriptor).toBeUndefined();
  first.replace(wanted);
  first.close(false);
  const second = open();
  expect(seen.descriptor).toBeDefined();
  second.replace({ type: 'guardLeases', guards: [], leases: '' });
  expect([seen.descriptor, files()]).toEqual([undefined, ['renewed']]);
});

test('a guard that cannot start confirms no lease', () => {
  const { open, seen, wanted } = hostOf('/nonexistent');
  open().replace(wanted);
  expect(seen).toMatchObject({ leases: [''], events: ['lease.failed'] });
});

test('the next run of the daemon logs what a guard has killed without it', async () => {
  const { open, seen, wanted, files, expire, orphan } = hostOf();
  const first = open();
  first.replace(wanted);
  orphan(files().find((name) => name.startsWith('wiki')));
  expire(seen.descriptor);
  first.close(false);
  await expect.poll(files, patiently).toContain('wiki.killed');
  seen.events.length = 0;
  open().replace({ type: 'guardLeases', guards: [], leases: '' });
  expect([seen.events, files()]).toEqual([['lease.enforced'], ['renewed']]);
});
