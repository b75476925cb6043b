import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';

test.for(['main.ts', 'arbiter.ts', 'remote.ts'])('%s exits with status 2 after an unknown option', (entryPoint) => {
  const path = join(import.meta.dirname, '..', 'src', entryPoint);
  const { status, stderr } = spawnSync(process.execPath, [path, '--no-such-option'], { encoding: 'utf8' });
  expect(stderr).toContain('--no-such-option');
  expect(status).toBe(2);
});
