import { mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readRecording, writeLastRecording, writeRecording } from '../../../src/host/messaging/recordings.ts';

describe('recordings on disk', () => {
  let directory = '';
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'systole-recordings-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  test('round-trip and are readable only by their owner', async () => {
    const lines = Array.from({ length: 1234 }, (_, index) => `{"line":${index}}`);
    const path = await writeRecording(join(directory, 'recordings'), lines, 1_800_000_000_000);
    expect(readRecording(path).filter((line) => line !== '')).toEqual(lines);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    expect(readRecording(writeLastRecording(directory, lines, 1_800_000_000_001))).toEqual(lines);
  });

  test('are pruned to the eight newest, leaving other files alone', async () => {
    await writeFile(join(directory, 'notes'), '');
    for (let each = 0; each < 11; each++) await writeRecording(directory, ['{}'], 1_800_000_000_000 + each);
    const names = (await readdir(directory)).toSorted();
    expect(names).toHaveLength(9);
    expect(names).toContain('notes');
    expect(names[0]).toContain('.003Z');
  });
});
