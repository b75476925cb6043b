import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { emptyCib } from '@systole/cib';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { HealthReporter } from '../../../src/host/health-reporter.ts';
import { describeLowSpace, DiskWatch, probeDisk } from '../../../src/host/storage/disk-watch.ts';
import type { NameProblem } from '../../../../node/src/index.ts';
import { type DiskProbe, DiskVerdict } from '../../../../node/src/storage/disk-verdict.ts';

const reserve = (): Promise<boolean> => Promise.resolve(true);

afterEach(() => vi.useRealTimers());

test('a probe writes to the disk, and reports the error if it cannot', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'probe-'));
  try {
    expect(await probeDisk(directory, reserve)).toMatchObject({ type: 'written' });
  } finally {
    rmSync(directory, { recursive: true });
  }
  expect(await probeDisk(directory, reserve)).toEqual({ type: 'failed', error: 'ENOENT: no such file or directory' });
});

test('the time for which the event loop is busy does not count as the duration of a flush', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'probe-'));
  try {
    const [begin, busyMs] = [performance.now(), 100];
    const probing = probeDisk(directory, reserve);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyMs);
    const probe = await probing;
    expect(probe.type === 'written' ? probe.tookMs : Infinity).toBeLessThanOrEqual(performance.now() - begin - busyMs);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('a disk is nearly full if little space is left, both in bytes and as a share, or almost no inode', () => {
  const low = (freeMb: number, sizeMb: number, ffree = 50_000, files = 100_000): string | undefined =>
    describeLowSpace('/state', { bsize: 1024, bavail: freeMb * 1024, blocks: sizeMb * 1024, files, ffree });
  expect(low(90, 20_000)).toBe('the disk under /state is nearly full');
  expect(low(5000, 20_000, 10)).toBe('the disk under /state has almost no free inodes');
  expect([low(500, 20_000), low(8, 16), low(500, 20_000, 0, 0)]).toEqual([undefined, undefined, undefined]);
});

describe('the verdict', () => {
  const statesAfter = (...probes: readonly (number | DiskProbe)[]): readonly string[] => {
    const verdict = new DiskVerdict('/state');
    return probes.map((probe) => {
      verdict.take(typeof probe === 'number' ? { type: 'written', tookMs: probe } : probe);
      return verdict.health?.state ?? 'ok';
    });
  };

  test('ignores single slow flushes', () => {
    expect(statesAfter(5000, 3, 400, 400, 3)).toEqual(['ok', 'ok', 'ok', 'ok', 'ok']);
  });

  test('is slow after three slow or two very slow flushes, until two are quick', () => {
    expect(statesAfter(400, 400, 400, 3, 400, 3, 3)).toEqual(['ok', 'ok', 'slow', 'slow', 'slow', 'slow', 'ok']);
    expect(statesAfter(5000, 5000)).toEqual(['ok', 'slow']);
  });

  test('is hung after 15 s without an answer, and healthy once the write ends', () => {
    const waiting = (forMs: number): DiskProbe => ({ type: 'waiting', forMs });
    expect(statesAfter(2, waiting(10_000), waiting(15_000), 60_000)).toEqual(['ok', 'ok', 'hung', 'ok']);
  });
});

test('a failed save of a record counts even if the probe succeeds', async () => {
  const probe = (): Promise<DiskProbe> => Promise.resolve({ type: 'written', tookMs: 1 });
  const watch = new DiskWatch({ directory: '/state', reserve, saveProblem: () => 'EIO: i/o error', probe });
  await watch.check();
  expect(watch.health).toEqual({
    state: 'failed',
    description: 'the disk under /state cannot be written: EIO: i/o error',
  });
});

test('a problem is logged once, and published until the members know it', async () => {
  vi.useFakeTimers();
  let probed: DiskProbe = { type: 'full' };
  let names: readonly NameProblem[] = [{ name: 'arbiter.example', error: 'EAI_AGAIN', addresses: ['192.0.2.9'] }];
  const events: string[] = [];
  const published: unknown[] = [];
  const reporter = new HealthReporter({
    networkFindings: () => [],
    pendingRestart: () => Promise.resolve(undefined),
    self: 'n1',
    disk: new DiskWatch({
      directory: '/state',
      reserve,
      saveProblem: () => undefined,
      probe: () => Promise.resolve(probed),
    }),
    nameProblems: () => names,
    cib: () => emptyCib,
    publish: ({ values }) => Promise.resolve(published.push(values)),
    record: (_level, event) => events.push(event),
  });
  reporter.start();
  await vi.advanceTimersByTimeAsync(6000);
  const values = {
    '#disk-health': 'full: the disk under /state is full',
    '#disk-problem': 'the disk under /state is full',
    '#dns-problem': 'arbiter.example (EAI_AGAIN; using its last address, 192.0.2.9)',
  };
  expect(published).toEqual([values, values]);
  [probed, names] = [{ type: 'written', tookMs: 1 }, []];
  await vi.advanceTimersByTimeAsync(20_000);
  reporter.stop();
  expect(events).toEqual(['disk.full', 'dns.failed', 'disk.works', 'dns.works']);
});
