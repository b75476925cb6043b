/** The option `settings` on a real Redis server, which has no TCP port. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ServerSettings } from '@systole/cib';
import type { Preparation } from '@systole/procedures/preparation-task';
import { connect } from '@systole/ra/redis/connection';
import { readSettings } from '@systole/ra/redis/settings';
import { expect, onTestFinished, test, vi } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { redisSettings } from '../src/databases/redis-settings.ts';
import { applySettings, type LoadedSettings } from '../src/databases/server-settings.ts';

async function started() {
  const directory = mkdtempSync(join(tmpdir(), 'systole-redis-'));
  const [config, socket] = [join(directory, 'redis.conf'), join(directory, 'socket')];
  writeFileSync(config, `port 0\ndir ${directory}\nunixsocket ${socket}\nhz 20\n`);
  const parameters = { config, user: 'root' };
  const server = spawn('redis-server', [config], { stdio: 'ignore' });
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await once(server, 'close');
    rmSync(directory, { recursive: true });
  });
  await vi.waitUntil(() => existsSync(socket), 10_000);
  let loaded: LoadedSettings | undefined;
  const store = {
    readLoaded: () => loaded,
    storeLoaded: (next: LoadedSettings) => Promise.resolve(void (loaded = next)),
  };
  const apply = async (settings: ServerSettings) => {
    const preparation = { kind: 'redis', moment: 'standby', settingsRequest: 'a', settings } as Preparation;
    return await applySettings(preparation, redisSettings(parameters, await readSettings(parameters)), store, []);
  };
  const send = async (...command: readonly string[]): Promise<string> => {
    const connection = connect(await readSettings(parameters), new AbortController().signal);
    return (await connection.send(command, 10_000).finally(connection.close)).text;
  };
  return { config, apply, send };
}

const options = { ...skipIf(needs('root', 'runuser', 'redis-server').unmet), timeout: 60_000 };

test(
  'settings are reloaded as text, or await a restart, and their removal restores the files and the values',
  options,
  async () => {
    const { config, apply, send } = await started();
    const [before, text] = [readFileSync(config, 'utf8'), String.raw`a "b" \n # 'c`];
    const settings = { hz: '30', 'proc-title-template': text, save: '5 6', databases: '20' };
    expect(await apply(settings)).toEqual({ pending: ['databases'], lowered: [] });
    for (const name of ['hz', 'proc-title-template', 'save'] as const)
      expect(await send('CONFIG', 'GET', name)).toBe(`${name},${settings[name]}`);
    expect(statSync(`${config}.systole`).mode & 0o007).toBe(0);
    expect(await apply({})).toEqual({ pending: [], lowered: [] });
    expect([await send('CONFIG', 'GET', 'hz'), readFileSync(config, 'utf8')]).toEqual(['hz,20', before]);
  },
);

test('a user survives CONFIG REWRITE, and a rejected change leaves it alone and shows no secret', options, async () => {
  const { config, apply, send } = await started();
  const user = { 'user.shop': 'on >Hush ~* +@all' };
  await apply(user);
  await send('CONFIG', 'REWRITE');
  expect((await apply({ 'user.shop': 'on Hush-2' }))?.refusal).toMatch(/^Redis rejects user(?!.*Hush)/u);
  expect(await apply({ ...user, hz: '30' })).toEqual({ pending: [], lowered: [] });
  expect(await send('AUTH', 'shop', 'Hush')).toBe('OK');
  await send('CONFIG', 'REWRITE');
  await apply({});
  expect([await send('ACL', 'USERS'), readFileSync(config, 'utf8').includes('shop')]).toEqual(['default', false]);
});

test('a rule that Redis rejects only after it has begun to listen is refused', options, async () => {
  const { apply } = await started();
  expect((await apply({ 'user.shop': 'on >Hush +nosuchcommand' }))?.refusal).toMatch(/Unknown command(?!.*Hush)/u);
});

test('after CONFIG REWRITE, a new requirepass also applies at the next start', options, async () => {
  const { config, apply, send } = await started();
  await apply({ requirepass: 'old' });
  await send('CONFIG', 'REWRITE');
  expect(readFileSync(config, 'utf8')).toContain('user default');
  expect(await apply({ requirepass: 'new' })).toEqual({ pending: [], lowered: [] });
  expect([await send('AUTH', 'new'), readFileSync(config, 'utf8').includes('user default')]).toEqual(['OK', false]);
  appendFileSync(config, 'user default on >new ~* &* +@all -flushall\n');
  expect((await apply({ requirepass: 'newer' }))?.refusal).toContain('override requirepass');
});
