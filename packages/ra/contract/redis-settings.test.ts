/** `ocf:systole:redis` does not depend on the server's settings, including those of its own that `CONFIG REWRITE` has saved. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../../../test/support/needs.ts';
import { a, b, hasRedis, Pair, password } from './redis-pair.ts';

const isInSync = (pair: Pair, node: string) => (): boolean =>
  pair.attribute('replication-db', node) === 'in-sync' && pair.attribute('db-position', node) === '';

/** Restarts both servers with the other one as the primary, which then loses its replica. */
async function restartAndContinueAlone(pair: Pair): Promise<void> {
  await pair.redis(a, 'SET', 'before', '1');
  await pair.must(a, 'demote', 'stop');
  await pair.must(b, 'stop', 'start');
  await pair.must(a, 'start');
  await pair.must(b, 'promote');
  expect(await pair.redis(b, 'SET', 'promoted', '1')).toBe('OK');
  await pair.monitorUntil(isInSync(pair, a));
  await pair.must(a, 'stop');
  expect(await pair.act(b, 'monitor')).toMatchObject({ code: 8 });
  expect([await pair.redis(b, 'SET', 'alone', '1'), await pair.redis(b, 'GET', 'before')]).toEqual(['OK', '1']);
}

describe('a pair of servers with credentials', { ...skipIf(hasRedis.unmet), timeout: 120_000 }, () => {
  test.for(['true', 'false'])('works after CONFIG REWRITE, with tls=%s from then on', async (tls) => {
    const pair = await Pair.open('');
    await pair.addCredentials();
    await pair.replicate();
    for (const node of [a, b]) expect(await pair.redis(node, 'CONFIG', 'REWRITE')).toBe('OK');
    expect(readFileSync(join(pair.work, `${a}.conf`), 'utf8')).toContain('min-replicas-to-write 1');
    pair.parameters['tls'] = tls;
    await restartAndContinueAlone(pair);
    expect((await pair.redis(b, 'CONFIG', 'GET', 'tls-port')).endsWith('\n0')).toBe(tls === 'false');
  });

  test('works with renamed commands, and a default user that may only use its own keys', async () => {
    const renames = ['CONFIG', 'INFO', 'REPLICAOF', 'CLIENT', 'ACL', 'SETRANGE', 'SHUTDOWN'];
    const user = `user default on ${JSON.stringify(`>${password}`)} ~before ~promoted ~alone ~early +@all`;
    const pair = await Pair.open([user, ...renames.map((name) => `rename-command ${name} hidden-${name}`)].join('\n'));
    await pair.addCredentials();
    await pair.replicate();
    await restartAndContinueAlone(pair);
  });

  test('keeps its only login through CONFIG REWRITE, and its own user through ACL LOAD', async () => {
    const pair = await Pair.open('masteruser admin', { login: ['--user', 'admin'] });
    await pair.addCredentials();
    const users = join(pair.work, 'users.acl');
    writeFileSync(users, 'user default off\nuser admin on >simple ~* &* +@all\n');
    writeFileSync(join(pair.work, 'secret.conf'), `masterauth simple\naclfile ${users}\n`);
    pair.password = 'simple';
    await pair.replicate();
    for (const node of [a, b])
      for (const command of ['CONFIG REWRITE', 'ACL LOAD'])
        expect(await pair.redis(node, ...command.split(' '))).toBe('OK');
    await pair.monitorUntil(isInSync(pair, b));
    await restartAndContinueAlone(pair);
  });

  test('is not affected by a password that has only been changed on the server', async () => {
    const pair = await Pair.open('');
    await pair.addCredentials();
    await pair.replicate();
    expect(await pair.redis(a, 'CONFIG', 'SET', 'requirepass', 'other')).toBe('OK');
    expect(await pair.act(a, 'monitor')).toMatchObject({ code: 8 });
  });
});
