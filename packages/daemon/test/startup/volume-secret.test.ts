import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { publishVolumeSecret } from '../../src/startup/volume-secret.ts';

const key = (id: number, primary: boolean) => ({ id, primary, key: new Uint8Array(32).fill(id) });

test('the secret of the volumes depends only on the primary key, and only root can read it', () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-secret-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'volume-secret');
  const secrets = [[key(1, true)], [key(2, false), key(1, true)], [key(2, true), key(1, false)]].map((keys) => {
    publishVolumeSecret(join(directory, 'systole.sock'), keys, { error: vi.fn<() => void>() });
    return readFileSync(file, 'utf8');
  });
  expect(secrets[0]).toMatch(/^[0-9a-f]{48}\n$/u);
  expect(secrets.map((secret) => secret === secrets[0])).toEqual([true, true, false]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

test('a failure to write it is logged, and does not stop the daemon', () => {
  const error = vi.fn<() => void>();
  publishVolumeSecret('/absent/systole.sock', [key(1, true)], { error });
  expect(error).toHaveBeenCalledOnce();
});
