import { copyFile, mkdir, mkdtemp, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RecordStore } from '../../../src/host/storage/record-store.ts';
import { runWithFullDisk } from './full-disk.ts';

describe('the record store', () => {
  let directory = '';
  let store: RecordStore;
  const complaints: string[] = [];
  const complain = (text: string): void => void complaints.push(text);
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'systole-test-'));
    store = await RecordStore.open(join(directory, 'state'), complain);
    complaints.length = 0;
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  test('returns the last saved record', async () => {
    expect(await store.load('cib')).toEqual({ type: 'missing' });
    await store.save('cib', 'one');
    await Promise.all([store.save('cib', 'two'), store.save('cib', 'dreißig')]);
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'dreißig' });
    expect(await readdir(join(directory, 'state'))).toEqual(['cib', 'cib.copy', 'cib.previous', 'format']);
  });

  test('writes only the newest queued record, and is then idle', async () => {
    await store.save('cib', 'first');
    for (const content of ['skipped', 'skipped too', 'newest']) void store.save('cib', content);
    await store.idle();
    expect(await readFile(join(directory, 'state', 'cib.previous'), 'utf8')).toMatch(/first$/);
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'newest' });
  });

  test('does not report damage after a save was interrupted between its two renames', async () => {
    const path = join(directory, 'state', 'cib');
    await store.save('cib', 'old');
    await store.save('cib', 'new');
    await copyFile(`${path}.copy`, `${path}.copy.new`);
    await copyFile(`${path}.previous`, `${path}.copy`);
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'new' });
    expect(complaints).toEqual([]);
  });

  test('keeps the old record if only part of the new one fits on the disk', async () => {
    await store.save('cib', 'old');
    const printed = await runWithFullDisk(`
      import { RecordStore } from ${JSON.stringify(import.meta.resolve('../../../src/host/storage/record-store.ts'))};
      const store = await RecordStore.open(${JSON.stringify(join(directory, 'state'))}, console.log);
      await store.save('cib', 'x'.repeat(5000)).then(() => console.log('saved'), ({ code }) => console.log(code));
    `);
    expect(printed).toBe('EFBIG\n');
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'old' });
  });

  const harms = {
    'is cut short': async (path: string) => truncate(path, 20),
    'is empty': async (path: string) => truncate(path, 0),
    'is gone': async (path: string) => rm(path),
    'has a flipped bit': async (path: string) => {
      const bytes = await readFile(path);
      bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
      await writeFile(path, bytes);
    },
    'is replaced by an old copy': async (path: string) => copyFile(join(directory, 'state', 'cib.previous'), path),
  };

  test.for(['cib', 'cib.copy'].flatMap((file) => Object.keys(harms).map((harm) => [file, harm] as const)))(
    'loses nothing if %s %s, and reports it',
    async ([file, harm]) => {
      await store.save('cib', 'old');
      await store.save('cib', 'new');
      await harms[harm as keyof typeof harms](join(directory, 'state', file));
      store = await RecordStore.open(join(directory, 'state'), complain);
      expect(await store.load('cib')).toEqual({ type: 'present', content: 'new' });
      expect(complaints.join()).toContain('Check the disk');
      await store.save('cib', 'newer');
      complaints.length = 0;
      expect(await store.load('cib')).toEqual({ type: 'present', content: 'newer' });
      expect(complaints).toEqual([]);
    },
  );

  test.for(['is cut short', 'is empty', 'is gone', 'has a flipped bit'] as const)(
    'detects the loss if cib is replaced by an old copy and cib.copy %s',
    async (harm) => {
      await store.save('cib', 'old');
      await store.save('cib', 'new');
      await harms['is replaced by an old copy'](join(directory, 'state', 'cib'));
      await harms[harm](join(directory, 'state', 'cib.copy'));
      expect(await store.load('cib')).toMatchObject({ type: 'damaged', previous: 'old' });
      await store.save('cib', 'newer');
      await rm(join(directory, 'state', 'cib.copy'));
      expect(await store.load('cib')).toEqual({ type: 'present', content: 'newer' });
    },
  );

  test('loses nothing if a save was interrupted after its first rename, and its temporary files are gone', async () => {
    const path = join(directory, 'state', 'cib');
    await store.save('cib', 'old');
    await rename(path, `${path}.previous`);
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'old' });
  });

  test('detects a lost record, and still has the previous one', async () => {
    await store.save('cib', 'old');
    await store.save('cib', 'new');
    for (const file of ['cib', 'cib.copy']) await writeFile(join(directory, 'state', file), '');
    expect(await store.load('cib')).toMatchObject({ type: 'damaged', previous: 'old' });
    for (const file of ['cib', 'cib.copy']) await rm(join(directory, 'state', file));
    expect(await store.load('cib')).toMatchObject({ type: 'damaged', previous: 'old' });
    expect(await readFile(join(directory, 'state', 'cib.previous'), 'utf8')).toContain('old');
    await store.save('cib', 'newer');
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'newer' });
    expect(await readFile(join(directory, 'state', 'cib.previous'), 'utf8')).toContain('old');
  });

  test("reads an earlier release's file with two copies, even if one is lost", async () => {
    const text = '{"a":1}';
    const once = `systole-record-1 ${text.length} ${crc32(text).toString(16)}\n${text}`;
    await mkdir(join(directory, 'state'), { recursive: true });
    const path = join(directory, 'state', 'cib');
    for (const content of [once + once, once, once + once.slice(0, 9), `x${once.slice(1)}${once}`]) {
      await writeFile(path, content);
      expect(await store.load('cib')).toEqual({ type: 'present', content: text });
    }
  });

  test('leaves a record from a later release untouched, and reports its format', async () => {
    await store.save('cib', 'content');
    const path = join(directory, 'state', 'cib');
    await writeFile(path, 'systole-record-2 of another kind');
    await expect(store.load('cib')).rejects.toThrow(
      /systole-record-2, but this release supports only systole-record-1/,
    );
    await writeFile(join(directory, 'state', 'format'), 'systole-state/2\n');
    await expect(RecordStore.open(join(directory, 'state'), complain)).rejects.toThrow(
      /systole-state\/2.*systole-state\/1/,
    );
    expect(await readFile(path, 'utf8')).toBe('systole-record-2 of another kind');
  });

  test('removes the temporary files of a previous run, but not one that is being written', async () => {
    const state = join(directory, 'state');
    await writeFile(join(state, 'other.new'), 'half');
    const reopened = await RecordStore.open(state, complain);
    await writeFile(join(state, 'last-run.json.new'), '{}');
    await reopened.save('cib', 'one');
    expect((await readdir(state)).filter((name) => name.endsWith('.new'))).toEqual(['last-run.json.new']);
  });

  test('keeps the old record and continues if a new one cannot be written', async () => {
    await store.save('cib', 'old');
    await rm(join(directory, 'state'), { recursive: true });
    await expect(store.save('cib', 'new')).rejects.toMatchObject({ code: 'ENOENT' });
    store = await RecordStore.open(join(directory, 'state'), complain);
    await store.save('cib', 'newer');
    expect(await store.load('cib')).toEqual({ type: 'present', content: 'newer' });
  });
});
