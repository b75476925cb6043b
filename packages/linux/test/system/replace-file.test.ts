import { mkdtempDisposableSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { replaceFile } from '../../src/system/replace-file.ts';

test("a replaced file keeps its mode, and the operator's file beside it stays", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'replace-'));
  const path = join(directory.path, 'systole.yaml');
  writeFileSync(path, 'before', { mode: 0o400 });
  writeFileSync(`${path}.new`, 'draft');
  await replaceFile(path, 'after');
  expect(readdirSync(directory.path)).toEqual(['systole.yaml', 'systole.yaml.new']);
  expect([readFileSync(path, 'utf8'), readFileSync(`${path}.new`, 'utf8')]).toEqual(['after', 'draft']);
  expect(statSync(path).mode & 0o777).toBe(0o400);
});
