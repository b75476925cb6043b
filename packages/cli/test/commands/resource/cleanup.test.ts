import { expect, test } from 'vitest';
import { cleanUp, failCount } from '../../../src/commands/resource/resource.ts';
import type { Context } from '../../../src/shell/context.ts';

const row = (id: string, within?: string) => ({ id, nodes: ['n1'], ...(within === undefined ? {} : { within }) });
const report = {
  nodes: [
    { name: 'n1', state: 'online' },
    { name: 'g1', state: 'offline' },
  ],
  resources: [
    row('vm'),
    { ...row('dlm', 'bases'), group: 'base' },
    row('web:0', 'webs'),
    row('web:1', 'webs'),
    { ...row('site-0', 'site'), parts: ['site-podman-0'], inside: 'www' },
  ],
  // The failures of all instances are recorded under the resource's name.
  failures: [
    { resource: 'web', node: 'n1', operation: 'start', count: 1 },
    { resource: 'g1', node: 'n1' },
  ],
};

async function cleaned(...args: readonly string[]): Promise<readonly object[]> {
  const requests: object[] = [];
  const context = {
    options: {},
    client: {
      status: () => Promise.resolve(report),
      cleanUp: (request: object) => Promise.resolve(requests.push(request)),
    },
    remark: () => undefined,
    answer: () => undefined,
  } as unknown as Context;
  await cleanUp(context, args);
  return requests;
}

test('cleanup covers each instance of a clone, and the connection to a guest node', async () => {
  expect(await cleaned('web')).toMatchObject([{ resource: 'web:0' }, { resource: 'web:1' }]);
  expect(await cleaned('base')).toMatchObject([{ resource: 'dlm' }]);
  expect(await cleaned('g1')).toEqual([{ isWhole: false, resource: 'g1' }]);
  expect(await cleaned('n1')).toEqual([{ isWhole: false, node: 'n1' }]);
});

test('cleanup of a bundle covers its connections, containers and inner resource', async () => {
  expect(await cleaned('site', 'n1')).toMatchObject([
    { resource: 'site-0', node: 'n1' },
    { resource: 'site-podman-0', node: 'n1' },
    { resource: 'www', node: 'site-0' },
  ]);
});

test('the fail count of a clone is that of its child', async () => {
  const shown = async (...args: readonly string[]): Promise<unknown> => {
    let answered: unknown;
    const client = { status: () => Promise.resolve(report) };
    await failCount({ client, answer: (value: unknown) => (answered = value) } as unknown as Context, args);
    return answered;
  };
  expect(await shown('webs', 'show')).toMatchObject([{ resource: 'web', node: 'n1' }]);
  expect(await shown('webs', 'show', 'n2')).toEqual([]);
  expect(await shown('vm', 'show')).toEqual([]);
});
