import { routes } from '@systole/api';
import { expect, test } from 'vitest';
import { OneNode } from '../../daemon/test/http/one-node.ts';

const netstrings = (...texts: readonly string[]): string => texts.map((text) => `${text.length}:${text},`).join('');

test('crm_resource --fail triggers recovery of a running resource, and is refused otherwise', async () => {
  const one = new OneNode();
  const call = async (...argv: readonly string[]): Promise<string> => {
    const body = netstrings('crm_resource', '', ...argv);
    const answer = one.app.request(routes.runTool.path, { method: 'POST', body });
    return (await answer).text();
  };
  const { body } = await one.get('/v1/cib');
  const { version } = (body as { cib: { version: object } }).cib;
  const agent = { class: 'ocf', provider: 'systole', type: 'dummy' };
  const rest = { meta: [], parameters: [], utilization: [], operations: { list: [] } };
  const fencing = { id: 'o', pairs: [{ id: 'o-1', name: 'fencing-enabled', value: 'false' }] };
  const edits = [
    { type: 'insert', path: ['configuration', 'options'], value: fencing },
    { type: 'insert', path: ['configuration', 'resources'], value: { kind: 'primitive', id: 'web', agent, ...rest } },
  ];
  await one.post('/v1/cib/change', { change: { base: version, edits } });
  one.run(1000);
  const ran = (): readonly (string | undefined)[] => one.processes.map(({ argv }) => argv.at(-1));
  expect(ran()).not.toContain('stop');

  expect(await call('--fail', '-r', 'db')).toContain('resource db does not exist');
  expect(await call('-F', '-r', 'web', '-N', 'n2')).toContain('node n2 does not exist');
  expect(await call('--fail', '--resource', 'web')).toContain('x 0');
  one.run(1000);
  expect(ran().at(-1)).toBe('stop');
});
