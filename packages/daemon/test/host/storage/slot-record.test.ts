import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { SlotRecord } from '../../../src/host/storage/slot-record.ts';
import { runWithFullDisk } from './full-disk.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slots-'));
});
afterEach(() => rm(directory, { recursive: true }));

const copyBytes = 16 * 1024;

/** Corrupts the copies at these offsets in a slot. */
async function spoil(slot: string, ...copies: readonly number[]): Promise<void> {
  const path = join(directory, slot);
  const bytes = await readFile(path);
  for (const at of copies) bytes.fill(0xff, at + 8, at + 400);
  await writeFile(path, bytes);
}

async function saved(...contents: readonly string[]): Promise<void> {
  const { record } = await SlotRecord.open(directory, 'record');
  try {
    for (const content of contents) await record.save(content);
  } finally {
    await record.close();
  }
}

describe('a record in two slots', () => {
  test('returns the last saved content', async () => {
    await saved('one', 'two', 'three');
    await saved('four');
    const { content, record } = await SlotRecord.open(directory, 'record');
    expect(content).toBe('four');
    await record.close();
  });

  test('is empty before the first save', async () => {
    const { content, isDamaged, record } = await SlotRecord.open(directory, 'record');
    expect([content, isDamaged]).toEqual([undefined, false]);
    await record.close();
  });

  test('keeps the last content through repeated write failures', async () => {
    await saved('one', 'two');
    const printed = await runWithFullDisk(`
      import { SlotRecord } from ${JSON.stringify(import.meta.resolve('../../../src/host/storage/slot-record.ts'))};
      const { record } = await SlotRecord.open(${JSON.stringify(directory)}, 'record');
      const attempt = () => record.save('x'.repeat(5000)).then(() => 'saved', ({ code }) => code);
      console.log(await attempt(), await attempt());
    `);
    expect(printed).toBe('EFBIG EFBIG\n');
    const { content, record } = await SlotRecord.open(directory, 'record');
    expect(content).toBe('two');
    await record.close();
  });

  test('falls back to the previous content if the newest slot is lost, and reports it', async () => {
    await saved('one', 'two');
    await spoil('record.0', 0, copyBytes); // the second save went to slot 0
    const { content, mayBeOld, record } = await SlotRecord.open(directory, 'record');
    expect([content, mayBeOld]).toEqual(['one', true]);
    await record.close();
  });

  test.for(['record.0', 'record.1'])('is in both slots when idle, so losing %s loses nothing', async (lost) => {
    const { record } = await SlotRecord.open(directory, 'record');
    await record.save('one');
    await record.save('two');
    await vi.waitFor(async () => expect(await readFile(join(directory, 'record.1'), 'utf8')).toContain('two'));
    await record.close();
    await truncate(join(directory, lost), 0);
    expect(await SlotRecord.read(directory, 'record')).toMatchObject({ content: 'two', mayBeOld: true });
  });

  test.for([0, copyBytes])('with a corrupt sector at %i is still current, and reports the damage', async (at) => {
    await saved('one', 'two');
    await spoil('record.0', at);
    const { content, isDamaged, record } = await SlotRecord.open(directory, 'record');
    expect([content, isDamaged]).toEqual(['two', true]);
    await record.close();
  });

  test("is read in an older release's format with one copy per slot", async () => {
    await saved('one', 'two');
    await truncate(join(directory, 'record.0'), copyBytes);
    const { content, isDamaged, record } = await SlotRecord.open(directory, 'record');
    expect([content, isDamaged]).toEqual(['two', false]);
    await record.close();
  });

  test('without any intact copy is reported as lost, and can be rewritten', async () => {
    await saved('one', 'two');
    for (const slot of ['record.0', 'record.1']) await spoil(slot, 0, copyBytes);
    const { content, isDamaged, record } = await SlotRecord.open(directory, 'record');
    expect([content, isDamaged]).toEqual([undefined, true]);
    await record.save('three');
    await record.close();
    expect(await SlotRecord.read(directory, 'record')).toMatchObject({ content: 'three' });
  });

  test('is preallocated, and rejects larger content', async () => {
    await saved('x');
    expect((await readFile(join(directory, 'record.1'))).length).toBe(2 * copyBytes);
    await expect(saved('y'.repeat(20_000))).rejects.toThrow(/does not fit/);
  });
});
