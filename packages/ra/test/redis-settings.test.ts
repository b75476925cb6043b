/** How `ocf:systole:redis` reads the server's configuration. */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isRuntimeDirectory, readSettings } from '../agents/redis/settings.ts';

test.each([
  ['/run/redis', true],
  ['/var/run/redis', true],
  ['/run/redis-cache', true],
  ['', false],
  ['/run/other', false],
  ['/run/other/redis', false],
  ['/run/redis-cache/../other', false],
])('root may create the socket directory "%s": %s', (directory, expected) => {
  expect(isRuntimeDirectory(directory)).toBe(expected);
});

test('the last line wins, also in included files, and values are unquoted', async () => {
  using work = mkdtempDisposableSync(join(tmpdir(), 'systole-redis-'));
  const config = join(work.path, 'redis.conf');
  writeFileSync(
    config,
    `# port 1\nPort 7000\r\nbind -::* 10.0.0.1\ninclude ${work.path}/*.inc\nlogfile "a b"\ndir /data/`,
  );
  writeFileSync(join(work.path, '1.inc'), `port 7001\nmin-slaves-to-write 1\nmasterauth 'it\\'s'`);
  writeFileSync(join(work.path, '2.inc'), String.raw`requirepass "a\"\xc3\xa4"` + `\ninclude ${work.path}/2.inc`);
  expect(await readSettings({ config })).toMatchObject({
    host: '::1',
    port: 7001,
    logFile: '/data/a b',
    login: { password: 'a"ä' },
    replicationLogin: { password: "it's" },
    hasConfiguredMinimum: true,
  });
});
