/** The rehearsal of `mariadb setup`, on real servers. */
import { chmodSync, globSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { localMariadb } from '../src/databases/mariadb.ts';

async function rehearseWith(options: string): Promise<string | undefined> {
  using work = mkdtempDisposableSync(join(tmpdir(), 'systole-mariadb-'));
  chmodSync(work.path, 0o755);
  const config = join(work.path, 'my.cnf');
  writeFileSync(join(work.path, 'keys'), `1;${'ab'.repeat(32)}\n`, { mode: 0o644 });
  writeFileSync(config, `[mysqld]\ndatadir=${work.path}\nlog-error=${work.path}/error.log\n${options}\n`);
  const server = await localMariadb({ config });
  expect(server).toHaveProperty('rehearse');
  const failure = await server?.rehearse?.();
  expect(globSync('*', { cwd: work.path }).toSorted()).toEqual(['keys', 'my.cnf']);
  return failure;
}

const { unmet } = needs('root', 'mariadbd', 'mariadb-backup', 'socat', 'openssl');

describe('a rehearsal', { ...skipIf(unmet), timeout: 240_000 }, () => {
  test('passes with a hardened and encrypted server', async () => {
    const encryption = `plugin-load-add=file_key_management\nfile-key-management-filename=keys
innodb-encrypt-tables=FORCE\ninnodb-encrypt-log\nencrypt-binlog`;
    const options = `require-secure-transport\nautocommit=0\ninnodb-buffer-pool-size=900G\n${encryption}`;
    expect(await rehearseWith(options)).toBeUndefined();
  });

  test('names the step that fails, and its cause', async () => {
    expect(await rehearseWith('tls-version=TLSv1.0')).toMatch(/^cannot log in as another node: \S/u);
  });
});
