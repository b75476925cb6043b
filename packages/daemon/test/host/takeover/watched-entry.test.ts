import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WatchedEntry } from '../../../src/host/takeover/watched-entry.ts';

test('an entry is noticed when it is created after it was found absent', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'systole-entry-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const entry = new WatchedEntry(join(parent, 'takeover'));
  expect(entry.exists()).toBe(false);
  mkdirSync(join(parent, 'takeover'));
  await expect.poll(() => entry.exists(), { timeout: 10_000 }).toBe(true);
  rmSync(join(parent, 'takeover'), { recursive: true });
  expect(entry.exists()).toBe(false);
});
