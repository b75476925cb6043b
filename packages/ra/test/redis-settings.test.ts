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
  writeFileSync(join(work.path, '1.inc'), `port 7001\nmasterauth 'it\\'s'`);
  writeFileSync(join(work.path, '2.inc'), String.raw`requirepass "a\"\xc3\xa4"` + `\ninclude ${work.path}/2.inc`);
  expect(await readSettings({ config })).toMatchObject({
    host: '::1',
    port: 7001,
    logFile: '/data/a b',
    login: { password: 'a"ä' },
    replicationLogin: { password: "it's" },
  });
});

async function settingsOf(text: string) {
  using work = mkdtempDisposableSync(join(tmpdir(), 'systole-redis-'));
  const config = join(work.path, 'redis.conf');
  writeFileSync(config, text);
  return await readSettings({ config, credentials: '/secrets', tls: 'true' });
}

const savedTls = `tls-port 16379\ntls-cert-file "/secrets/certificate.pem"\ntls-key-file "/secrets/key.pem"
tls-ca-cert-file "/secrets/certificate.pem"\ntls-replication yes\n`;

test('what CONFIG REWRITE has saved of its own settings changes nothing but the overrides', async () => {
  const saved = `${savedTls}masteruser "systole"\nmasterauth "x"\nreplicaof n1 16379\nmin-replicas-to-write 1\n`;
  const ignored = { config: '', overrides: [], writable: [], readable: [] };
  const [clean, rewritten] = [await settingsOf('port 7000'), await settingsOf(`port 7000\n${saved}`)];
  expect({ ...rewritten, ...ignored }).toEqual({ ...clean, ...ignored });
  expect(rewritten.overrides.join('|')).toBe('--tls-port|0|--tls-replication|no|--masteruser||--masterauth|');
});

test("a certificate that the operator adds later is the operator's", async () => {
  const { tls, overrides } = await settingsOf(
    `${savedTls}tls-port 6380\ntls-cert-file /a\ntls-key-file /b\ntls-ca-cert-file /c`,
  );
  expect(tls).toEqual({ port: 6380, certificate: '/a', key: '/b', authority: '/c', isConfigured: true });
  expect(overrides).not.toContain('--tls-port');
});

test('renamed commands are found by their usual names', async () => {
  const text = `rename-command CONFIG "A b"\nrename-command info one\nrename-command ONE two\nrename-command KEYS ''`;
  expect((await settingsOf(text)).commands).toEqual({ config: 'a b', info: 'two', keys: '' });
});

test.each([
  ['masteruser admin', true],
  ['masteruser admin\nrequirepass x', false],
  ['masteruser admin\nrequirepass x\nuser default off', true],
  ['', false],
])("with %j, the file's masteruser is the agent's only login: %s", async (text, expected) => {
  expect((await settingsOf(text)).keepsReplicationLogin).toBe(expected);
});
