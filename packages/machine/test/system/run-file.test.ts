import { expect, test } from 'vitest';
import { findAccount } from '../../src/system/find-account.ts';
import { runFile, runFileSync } from '../../src/system/run-file.ts';

test('returns output of any size', async () => {
  const args = ['--bytes=5000000', '/dev/zero'];
  expect((await runFile('head', args)).stdout).toHaveLength(5_000_000);
  expect(runFileSync('head', args).stdout).toHaveLength(5_000_000);
});

test('reports a missing program', async () => {
  await expect(runFile('/nonexistent', [])).rejects.toMatchObject({ code: 'ENOENT' });
  expect(runFileSync('/nonexistent', [])).toMatchObject({ error: { code: 'ENOENT' }, stdout: '', stderr: '' });
});

test('finds an account by name or ID', async () => {
  expect(await findAccount('group', 'root')).toMatchObject({ id: 0 });
  expect(await findAccount('passwd', '0')).toMatchObject({ name: 'root' });
  expect(await findAccount('passwd', '--no-such-user')).toBeUndefined();
});
