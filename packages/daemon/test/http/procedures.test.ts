import { fitted } from '@systole/services/recipes/fitted';
import { expect, test } from 'vitest';
import { OneNode } from './one-node.ts';

async function cluster() {
  const one = new OneNode();
  one.bound.add('bob').add('carol');
  const root = one.client('root');
  const script = `property enable-acl=true fencing-enabled=false
primitive web ocf:heartbeat:Dummy
primitive db ocf:heartbeat:Dummy
role owner write xpath:"//primitive[@id='web']"
acl_target carol owner`;
  await root.replace(fitted((await root.cib()).configuration, 'test', script));
  return { root, bob: one.client('bob'), carol: one.client('carol') };
}

const removal = (runId: string, name: string) => ({
  runId,
  kind: 'service-remove',
  node: 'n1',
  command: `service remove ${name}`,
  user: 'alice',
  input: { name, ids: [name], stop: { edits: [] }, timeoutMs: 1000 },
});

test('restricted users see and cancel only their own procedures', async () => {
  const { root, bob, carol } = await cluster();
  await root.startProcedure(removal('run-of-root', 'db'));
  await carol.startProcedure(removal('run-of-carol', 'web'));
  expect((await root.listProcedures()).procedures.map(({ user }) => user)).toEqual(['alice', 'carol']);
  expect((await carol.listProcedures()).procedures).toMatchObject([{ runId: 'run-of-carol' }]);
  expect(await bob.listProcedures()).toEqual({ procedures: [], outcomes: [] });

  const denied = { code: 'permission' };
  await expect(carol.controlProcedure({ runId: 'run-of-root', action: 'cancel' })).rejects.toMatchObject(denied);
  await expect(bob.controlProcedure({ runId: 'run-of-carol', action: 'cancel' })).rejects.toMatchObject(denied);
  await expect(carol.controlProcedure({ runId: 'run-of-carol', action: 'abandon' })).rejects.toMatchObject(denied);
  await expect(carol.controlProcedure({ runId: 'run-of-carol', action: 'release' })).rejects.toThrow('has not ended');
  await carol.controlProcedure({ runId: 'run-of-carol', action: 'cancel' });

  await root.controlProcedure({ runId: 'run-of-root', action: 'abandon' });
  expect((await root.listProcedures()).outcomes).toMatchObject([{ service: 'db', result: 'abandoned' }]);
  expect((await carol.listProcedures()).outcomes).toEqual([]);
});

test('a refusal tells a restricted user nothing about other services and procedures', async () => {
  const { root, carol } = await cluster();
  await expect(carol.startProcedure(removal('run-of-carol', 'db'))).rejects.toMatchObject({ code: 'notFound' });
  await root.startProcedure(removal('run-of-root', 'web'));
  const error: unknown = await carol.startProcedure(removal('run-of-carol', 'web')).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'refused', message: expect.stringMatching(/^a procedure that conflicts/) });
  expect(error).toHaveProperty('details', { reason: 'busy' });
});

test('a repeated request starts nothing, and an invalid one does not take the turn', async () => {
  const { root } = await cluster();
  const request = removal('run-of-root', 'web');
  await expect(root.startProcedure({ ...request, kind: 'nonsense' })).rejects.toMatchObject({ code: 'invalid' });
  await expect(root.startProcedure({ ...request, kind: 'deploy' })).rejects.toMatchObject({ code: 'invalid' });
  await root.startProcedure(request);
  await root.startProcedure(request);
  await root.controlProcedure({ runId: request.runId, action: 'abandon' });
  await root.startProcedure(request);
  expect((await root.listProcedures()).procedures).toEqual([]);
});
