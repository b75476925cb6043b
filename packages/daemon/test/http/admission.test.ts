/** Every route reaches admission control, and returns its refusals and warnings. */
import { type Client, routes } from '@systole/api';
import { beforeEach, expect, test } from 'vitest';
import { OneNode } from './one-node.ts';

let one: OneNode;
let client: Client;
beforeEach(() => {
  one = new OneNode();
  client = one.client('root');
});

const set = (name: string, value: string) => ({ id: 'set', pairs: [{ id: 'pair', name, value }] });
const invalid = set('no-quorum-policy', 'stpo');
const refused = { code: 'invalid', details: { findings: [{ level: 'error', advice: 'did you mean stop?' }] } };

async function call(...words: readonly string[]): Promise<string> {
  const body = words
    .toSpliced(1, 0, '')
    .map((word) => `${word.length}:${word},`)
    .join('');
  return await (await one.app.request(routes.runTool.path, { method: 'POST', body })).text();
}

test('a change, a replacement and an undo are refused alike, and admitted as an import', async () => {
  const { version: base, configuration } = await client.cib();
  const change = { base, edits: [{ type: 'insert' as const, path: ['configuration', 'options'], value: invalid }] };
  await expect(client.change(change)).rejects.toMatchObject(refused);
  await expect(client.change(change, { override: 'force' })).rejects.toMatchObject(refused);
  await expect(client.replace({ ...configuration, options: [invalid] })).rejects.toMatchObject(refused);
  expect((await client.cib()).configuration).toEqual(configuration);

  const imported = await client.change(change, { override: 'import' });
  expect(imported.warnings).toMatchObject([{ level: 'warning', advice: 'did you mean stop?' }]);
  expect((await client.status()).troubles).toContainEqual(expect.objectContaining({ code: 'configuration.invalid' }));
  await client.replace(configuration);
  expect(JSON.stringify((await client.status()).troubles)).not.toContain('configuration.invalid');
  await expect(client.restoreConfiguration({ epoch: imported.version.epoch })).rejects.toMatchObject(refused);
});

test('a malformed replacement and an unknown override are refused as invalid', async () => {
  const { configuration } = await client.cib();
  for (const broken of [{}, { ...configuration, acls: null }, { ...configuration, nodes: [null] }])
    await expect(client.replace(broken as never)).rejects.toMatchObject({ code: 'invalid' });
  await expect(client.replace(configuration, { override: 'all' as never })).rejects.toMatchObject({ code: 'invalid' });
});

test("Pacemaker's tools exit with 78 when refused, and print warnings on standard error", async () => {
  expect(await call('crm_attribute', '-n', 'no-quorum-policy', '-v', 'stpo')).toMatch(
    /did you mean stop\?[^]*\nx 78\n$/,
  );
  expect(await call('crm_attribute', '-n', 'batch-limt', '-v', '3')).toMatch(
    /^e warning: property: batch-limt[^]*\nx 0\n$/,
  );
  expect(await call('crm_attribute', '-N', 'n1', '-l', 'reboot', '-n', 'standby', '-v', 'ture')).toMatch(
    /^e warning: .*standby=ture/,
  );
  expect(await call('attrd_updater', '-n', 'large', '-U', 'x'.repeat(65_537))).toMatch(
    /the limit is 65536[^]*\nx 78\n$/,
  );
});

test('cibadmin passes --force on', async () => {
  const xml =
    '<primitive id="a" class="lsb" type="a"><operations><op id="o" name="stop" interval="0" timeout="9ms"/></operations></primitive>';
  expect(await call('cibadmin', '--create', '-X', xml)).toMatch(/--force\.\nx 78\n$/);
  expect(await call('cibadmin', '--create', '--force', '-X', xml)).toMatch(/^e warning: a op stop[^]*\nx 0\n$/);
});

test('the history has the origin of each change, whatever its text says', async () => {
  const { version: base } = await client.cib();
  const value = set('batch-limit', '3');
  const change = { base, edits: [{ type: 'insert' as const, path: ['configuration', 'options'], value }] };
  for (const malformed of ['{', '{"type":"undo","epoch":1}'])
    await expect(client.changeConfiguration({ change, origin: malformed })).rejects.toMatchObject({ code: 'invalid' });

  const origin = { type: 'service', verb: 'set', service: 'wiki' } as const;
  await client.change(change, { command: 'undo to 1', origin });
  await call('crm_attribute', '-n', 'node-action-limit', '-v', '3');
  await client.restoreConfiguration({ epoch: base.epoch, isUndo: true });
  const { configurations } = await client.listConfigurations();
  expect(configurations.slice(-3).map((row) => row.origin)).toEqual([
    origin,
    { type: 'attribute', name: 'node-action-limit' },
    { type: 'undo', epoch: base.epoch },
  ]);
});
