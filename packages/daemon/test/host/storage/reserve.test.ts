import { execFileSync } from 'node:child_process';
import { appendFile, link, mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import { probeDisk } from '../../../src/host/storage/disk-watch.ts';
import { RecordStore } from '../../../src/host/storage/record-store.ts';
import { Reserve } from '../../../src/host/storage/reserve.ts';

let directory = '';
beforeEach(async () => void (directory = await mkdtemp(join(tmpdir(), 'systole-test-'))));
afterEach(() => rm(directory, { recursive: true, force: true }));

const open = (): Promise<RecordStore> => RecordStore.open(directory, (text) => expect.fail(text));

test('a spare that is still a file of the record is not overwritten', async () => {
  const [live, target] = [join(directory, 'cib'), join(directory, 'cib.new')];
  await appendFile(live, 'x'.repeat(100));
  await link(live, join(directory, 'reserve-cib-1'));

  expect(await new Reserve(directory, 'cib').write([target], Buffer.from('new'))).toBe(false);
  expect(await readFile(live, 'utf8')).toBe('x'.repeat(100));
});

test('the reserve grows with the record, and keeps no outgrown spares', async () => {
  const store = await open();
  for (const bytes of [10, 300_000]) {
    await store.save('cib', 'x'.repeat(bytes));
    expect(await store.reserve('cib')).toBe(true);
  }
  const names = (await readdir(directory)).filter((name) => name.startsWith('reserve-'));
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));

  expect(sizes.map((size) => size > 400_000)).toEqual([true, true, true, true, true]);
});

test('space that is requested during saves is set aside after them, without another request', async () => {
  const store = await open();
  const first = store.save('cib', 'first');
  expect(await store.reserve('cib')).toBe(false);
  await Promise.all([first, store.save('cib', 'second')]);

  await expect
    .poll(async () => (await readdir(directory)).filter((name) => name.startsWith('reserve-')), { timeout: 20_000 })
    .toHaveLength(5);
  await store.idle();
});

describe('on a full disk', skipIf(needs('root', 'mount').unmet), () => {
  beforeEach(() => void execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'tmpfs', directory]));
  afterEach(() => void execFileSync('umount', [directory]));

  const fill = (): Promise<void> =>
    appendFile(join(directory, 'log'), Buffer.alloc(2 ** 21)).catch(ignoreCodes('ENOSPC'));
  const probe = (store: RecordStore) => probeDisk(directory, () => store.reserve('cib'));

  test('a growing record is saved again and again, while another program takes every free block and the daemon restarts', async () => {
    let store = await open();
    await store.save('cib', 'first');
    await probe(store);
    for (let round = 1; round <= 30; round += 1) {
      await fill();
      if (round % 10 === 0) store = await open();
      expect(await probe(store)).toMatchObject({
        type: 'written',
        lowSpace: expect.stringContaining('reserved space'),
      });
      const content = String(round).repeat(round * 500);
      await store.save('cib', content);
      expect(await (await open()).load('cib')).toEqual({ type: 'present', content });
    }
  });

  test('a record that outgrows the reserve is refused, and the old one is kept', async () => {
    const store = await open();
    await store.save('cib', 'first');
    await probe(store);
    await fill();

    await expect(store.save('cib', 'x'.repeat(200_000))).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'first' });
  });

  test('a disk that was full before anything could be reserved is reported as full', async () => {
    const store = await open();
    await store.save('cib', 'first');
    await probeDisk(directory, () => Promise.resolve(false));
    await fill();

    expect(await probe(store)).toEqual({ type: 'full' });
  });
});
