import { assign, edited } from '@systole/services/definition/draft-edits';
import { fitted } from '@systole/services/recipes/fitted';
import { expect, test, vi } from 'vitest';
import { OneNode } from './one-node.ts';

async function cluster() {
  const one = new OneNode();
  one.bound.add('bob').add('carol');
  const root = one.client('root');
  const script = `property enable-acl=true fencing-enabled=false
primitive web ocf:systole:command params command=run environment="KEY=hunter2 PORT=80"
role reader read cib
role owner write xpath:"//primitive[@id='web']"
acl_target bob reader
acl_target carol owner`;
  await root.replace(fitted((await root.cib()).configuration, 'test', script));
  return { one, root, bob: one.client('bob'), carol: one.client('carol') };
}

test('a definition is read without its secrets, and only with full read access', async () => {
  const { root, bob, carol } = await cluster();
  for (const client of [root, bob]) {
    const definition = { commands: ['run'], env: { KEY: '******', PORT: '80' } };
    expect(await client.getServiceDefinition({ name: 'web' })).toEqual({
      name: 'web',
      definition,
      manualEdits: [],
      epoch: (await root.cib()).version.epoch,
    });
  }
  await expect(carol.getServiceDefinition({ name: 'web' })).rejects.toMatchObject({ code: 'permission' });
  await expect(root.getServiceDefinition({ name: 'wbe' })).rejects.toMatchObject({ code: 'notFound' });
});

test('a change applies only to the definition of its base, or else to that at the time of the request', async () => {
  const { one, root } = await cluster();
  const { epoch: base } = await root.getServiceDefinition({ name: 'web' });
  await root.replace(
    edited((await root.cib()).configuration, (draft) => assign(draft, 'web', 'parameters', 'command', 'other')),
  );
  const run = vi.spyOn(one.backend.services, 'run');
  const request = { name: 'web', definition: { commands: 'mine' } };
  await root.matchService({ ...request, base });
  await root.matchService(request);
  expect(run.mock.calls.map(([{ seen }]) => seen?.definition?.['commands'])).toEqual([['run'], ['other']]);
});

test('a change, and even its dry run, requires full write access and a valid definition', async () => {
  const { root, bob, carol } = await cluster();
  const request = { name: 'web', definition: { commands: 'run' }, isDryRun: true };
  for (const client of [bob, carol])
    await expect(client.matchService(request)).rejects.toMatchObject({ code: 'permission' });
  expect((await root.matchService(request)).remarks).toEqual(['root: web']);
  await expect(root.matchService({ name: 'web', definition: { commands: 'run', chek: 'true' } })).rejects.toMatchObject(
    {
      code: 'invalid',
      details: { problems: [{ option: 'chek', nearest: 'check' }] },
    },
  );
});

test("a plan is made with its caller's permissions, and has no secret that the caller may not read", async () => {
  const { bob, carol } = await cluster();
  const common = { name: 'web', commandLine: 'service', isDryRun: true };
  const commands = [
    { ...common, verb: 'set', definition: { user: 'nobody' } },
    { ...common, verb: 'deploy', release: { run: 'install', undo: 'undo' } },
    { ...common, verb: 'remove' },
  ] as const;
  const { results } = await bob.planServices({ commands });
  const denied = { refusal: { code: 'permission' } };
  expect(results).toMatchObject([denied, denied, { plan: { action: 'removed' } }]);
  expect(JSON.stringify(results)).not.toContain('hunter2');
  expect((await carol.planServices({ commands })).results.slice(0, 2)).toMatchObject([denied, denied]);
});

test.for([
  { verb: 'add', definition: { check: 'true' } },
  { verb: 'set', definition: { chek: 'true' } },
  { verb: 'set', definition: {}, removals: [{ key: 'constructor' }] },
  { verb: 'remove', definition: {} },
  { verb: 'replace-copy', from: 'n1' },
] as const)('the planner gets no invalid command: %j', async (command) => {
  const { root } = await cluster();
  const commands = [{ name: 'web', commandLine: 'service', ...command }];
  await expect(root.planServices({ commands })).rejects.toMatchObject({ code: 'invalid' });
});
