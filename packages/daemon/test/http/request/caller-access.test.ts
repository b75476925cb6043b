import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { type Client, type RequestKind, requestSchemas, type Route, routes } from '@systole/api';
import { type AclPermission, type Change, diff, emptyCib, withProcedure } from '@systole/cib';
import { editByLines } from '@systole/language/edits/line';
import { factsOf } from '@systole/language/edits/operation';
import { Create } from 'typebox/value';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { OneNode } from '../one-node.ts';

let one: OneNode;
const clientOf = (user: string): Client => one.client(user);

const option = (name: string, value: string) => ({
  type: 'insert' as const,
  path: ['configuration', 'options'],
  value: { id: `set-${name}`, pairs: [{ id: `set-${name}-1`, name, value }] },
});
const changeOf = async (client: Client, edits: Change['edits']): Promise<Change> => ({
  base: (await client.cib()).version,
  edits,
});

/** Enables ACLs and gives bob these permissions. */
async function enforce(...permissions: readonly AclPermission[]): Promise<void> {
  const root = clientOf('root');
  const { configuration } = await root.cib();
  await root.replace({
    ...configuration,
    options: [{ id: 'o', pairs: [{ id: 'o-acl', name: 'enable-acl', value: 'true' }] }],
    acls: {
      roles: [
        { id: 'own', permissions: [{ kind: 'read', xpath: '//crm_config' }, ...permissions] },
        { id: 'admin', permissions: [{ kind: 'write', xpath: '/cib' }] },
      ],
      targets: [{ id: 'bob', roles: ['own'] }],
      groups: [],
    },
  });
}

/** A sample cannot be generated for a required field with a pattern. */
const validBody = (kind: RequestKind): string =>
  JSON.stringify(kind === 'serviceSurvey' || kind === 'newVersion' ? { name: 'web' } : Create(requestSchemas[kind]));

beforeEach(() => {
  one = new OneNode();
  one.bound.add('bob');
});

describe('ACLs', () => {
  test('have no effect until they are enabled', async () => {
    const bob = clientOf('bob');
    await bob.change(await changeOf(bob, [option('cluster-name', 'x')]));
    expect((await bob.listConfigurations()).configurations.at(-1)).toMatchObject({ user: 'bob' });
  });

  test('reject a forbidden change, name a role that would allow it, and log the user', async () => {
    await enforce();
    const bob = clientOf('bob');
    const refused = bob.change(await changeOf(bob, [option('cluster-name', 'x')]));
    await expect(refused).rejects.toMatchObject({
      code: 'permission',
      message:
        'bob may not add cluster-name of cluster_property_set; the role admin would allow it: configure acl_target bob admin',
      details: { user: 'bob', roles: ['admin'] },
    });
    const { events } = await clientOf('root').listEvents();
    expect(events.find(({ event }) => event === 'access.refused')).toMatchObject({ fields: { user: 'bob' } });
  });

  test('mask secrets for a reader, who can still make the changes that a role allows', async () => {
    await enforce({ kind: 'read', xpath: '/cib' }, { kind: 'write', xpath: "//nvpair[@name='target-role']" });
    const [root, bob] = [clientOf('root'), clientOf('bob')];
    const edit = async (client: Client, line: string): Promise<void> => {
      const cib = await client.cib();
      const { draft } = editByLines(cib, [line], factsOf(await client.status(), 0));
      await client.change(diff(cib, { ...cib, configuration: draft.finish() }), { command: line });
    };
    await edit(
      root,
      'configure primitive db ocf:systole:dummy params passwd=Zebra meta health-check="check -H A:Zebra"',
    );
    await edit(bob, 'resource stop db');
    const { version, configuration } = await root.cib();
    expect(
      JSON.stringify(configuration)
        .match(/Zebra|Stopped/g)
        ?.toSorted(),
    ).toEqual(['Stopped', 'Zebra', 'Zebra']);
    const body = zstdCompressSync(JSON.stringify({ input: { cib: await root.cib() } })).toString('base64');
    const request = one.backend.request;
    vi.spyOn(one.backend, 'request').mockImplementation((asked) =>
      asked.type === 'gather'
        ? Promise.resolve({ ok: true, value: { parts: [{ node: 'n1', body }], missing: [] } })
        : request(asked),
    );
    const answers = (client: Client) =>
      Promise.all([client.cib(), client.getConfiguration({ epoch: version.epoch }), client.gatherInput('tr_1')]);
    for (const answer of await answers(root)) expect(JSON.stringify(answer)).toContain('Zebra');
    expect(JSON.stringify([await answers(bob), await bob.listConfigurations(), await bob.listEvents()])).not.toContain(
      'Zebra',
    );
  });

  test('show only the services, addresses and reasons that the user may read', async () => {
    await enforce({ kind: 'read', reference: 'shop' });
    const root = clientOf('root');
    const { configuration } = await root.cib();
    const statements = [
      'primitive shop-server ocf:systole:dummy',
      'clone shop shop-server',
      'primitive secret-ip ocf:systole:vip params ip=10.9.9.9',
      'colocation secret-with-shop inf: secret-ip shop',
      'primitive secret-db ocf:systole:dummy',
    ];
    const facts = { now: 0, node: 'n1', nodes: ['n1'], resources: [] };
    const lines = statements.map((line) => `configure ${line}`);
    await root.replace(editByLines({ ...emptyCib, configuration }, lines, facts).draft.finish());
    expect((await root.status()).services).toMatchObject([
      { name: 'shop', addresses: [{ ip: '10.9.9.9' }], failover: {} },
      { name: 'secret-db' },
    ]);
    const status = await clientOf('bob').status();
    expect(status.services).toMatchObject([{ name: 'shop', addresses: [] }]);
    expect(JSON.stringify(status)).not.toMatch(/secret|10\.9\.9\.9|failover/);
  });

  test.for([
    ['/cib', true],
    ['//resources', false],
  ] as const)('show the procedure only to a user who may read everything: %s', async ([xpath, isShown]) => {
    await enforce({ kind: 'read', xpath });
    const root = clientOf('root');
    const cib = await root.cib();
    const procedure = {
      runId: 'a',
      kind: 'service-add',
      node: 'n1',
      holder: 'n1',
      user: 'bob',
      command: '',
      startedAt: 0,
      step: '',
    };
    await root.change(diff(cib, withProcedure(cib, { ...procedure, data: { input: 'secret' } })));
    expect((await clientOf('bob').cib()).status.procedure !== undefined).toBe(isShown);
    expect((await root.status()).procedure?.data).toEqual({});
  });

  test('accept a permitted change', async () => {
    await enforce({ kind: 'write', xpath: "//crm_config//nvpair[@name='cluster-name']" });
    const bob = clientOf('bob');
    await bob.change(await changeOf(bob, [option('cluster-name', 'x')]));
    expect((await clientOf('root').cib()).configuration.options).toHaveLength(2);
  });

  test('also apply to a replacement, an undo and the Pacemaker-compatible tools', async () => {
    await enforce();
    const bob = clientOf('bob');
    const { configuration } = await clientOf('root').cib();
    const permission = { code: 'permission' };
    await expect(bob.replace({ ...configuration, options: [] })).rejects.toMatchObject(permission);
    await expect(bob.restoreConfiguration({ epoch: 0 })).rejects.toMatchObject(permission);
    const words = ['attrd_updater', '', '-n', 'pingd', '-U', '1'];
    const call = words.map((word) => `${word.length}:${word},`).join('');
    const headers = { 'x-systole-user': 'bob' };
    const said = await (await one.app.request(routes.runTool.path, { method: 'POST', headers, body: call })).text();
    expect(said).toMatch(/e attrd_updater: bob may not add pingd .*\nx [1-9]/s);
  });

  test('apply to every change', async () => {
    await enforce();
    const bob = clientOf('bob');
    const permission = { code: 'permission' };
    await expect(bob.setAttributes({ node: 'n1', values: { pingd: '1' } })).rejects.toMatchObject(permission);
    await expect(bob.cleanUp({})).rejects.toMatchObject(permission);
    await expect(bob.fence({ target: 'n1' })).rejects.toMatchObject(permission);
    await expect(bob.confirmDown({ target: 'n1' })).rejects.toMatchObject(permission);
    await expect(bob.forceQuorum()).rejects.toMatchObject(permission);
    await expect(bob.proceedWithoutNodes()).rejects.toMatchObject(permission);
    await expect(bob.clearFencingHistory()).rejects.toMatchObject(permission);
    await expect(bob.queryDevice({ device: 'd', action: 'list' })).rejects.toMatchObject(permission);
    await expect(bob.shutDown()).rejects.toMatchObject(permission);
    expect(one.isShutDown).toBe(false);
  });

  test('keep every log from a reader, because it may have a secret that the cluster no longer knows', async () => {
    await enforce({ kind: 'read', xpath: '/cib' });
    using directory = mkdtempDisposableSync(join(tmpdir(), 'logs-'));
    const [log, file] = [join(directory.path, 'app.log'), join(directory.path, 'env')];
    writeFileSync(log, 'old-secret-1 new-secret-2 inline-secret-3\n');
    writeFileSync(file, 'PASSWORD=new-secret-2\n');
    const cib = await clientOf('root').cib();
    const { draft } = editByLines(
      cib,
      [
        `filed ocf:systole:command params environment_file=${file}`,
        'inline ocf:systole:command params environment=PASSWORD=inline-secret-3',
      ].map((text) => `configure primitive ${text} command=true log=${log}`),
      factsOf(await clientOf('root').status(), 0),
    );
    await clientOf('root').replace(draft.finish(), { override: 'force' });
    const logOf = async (user: string, resource: string) =>
      (await clientOf(user).getResourceLogs({ resource })).logs[0];
    expect((await logOf('root', 'filed'))?.lines).toEqual(['old-secret-1 ****** ******']);
    for (const resource of ['filed', 'inline']) {
      await expect(logOf('bob', resource)).rejects.toMatchObject({ code: 'permission' });
      const gather = `${routes.queryMembers.path}?what=logs&resource=${resource}&lines=10`;
      expect((await one.app.request(gather, { headers: { 'x-systole-user': 'bob' } })).status).toBe(403);
    }
  });

  test("do not let a reader write a recording to the node's disk", async () => {
    await enforce({ kind: 'read', xpath: '/cib' });
    await expect(clientOf('bob').listEvents()).resolves.toBeDefined();
    await expect(clientOf('bob').recordMessaging()).rejects.toMatchObject({ code: 'permission' });
  });

  test('give the replication password to root only, and only through its own route', async () => {
    await enforce({ kind: 'write', xpath: '/cib' });
    const root = clientOf('root');
    const { configuration } = await root.cib();
    const pairs = Object.entries({ pgctl: '/bin/pg_ctl', pgdata: '/data', node_list: 'n1 n2', master_ip: '10.0.0.9' });
    const server = {
      kind: 'primitive',
      id: 'pgsql',
      agent: { class: 'ocf', provider: 'systole', type: 'pgsql' },
      parameters: [{ id: 'p', pairs: pairs.map(([name, value]) => ({ id: `p-${name}`, name, value })) }],
      meta: [],
      utilization: [],
      operations: { list: [] },
    } as const;
    await root.replace({ ...configuration, resources: [server] }, { override: 'force' });
    const wanted = { resource: 'pgsql', node: 'n1' };
    expect(await root.fetchReplicationLogin(wanted)).toMatchObject({ password: 'from-pgpass' });
    await expect(root.fetchReplicationLogin({ ...wanted, resource: 'web' })).rejects.toThrow(
      'not the server of a database',
    );
    await expect(clientOf('bob').fetchReplicationLogin(wanted)).rejects.toMatchObject({ code: 'permission' });
    const query = new URLSearchParams({ what: 'replicationLogin', ...wanted, request: JSON.stringify(wanted) });
    const headers = { 'x-systole-user': 'bob' };
    expect((await one.app.request(`${routes.queryMembers.path}?${query.toString()}`, { headers })).status).toBe(400);
  });

  test('enforce the permission that each route declares', async () => {
    const notDenied = async (...permissions: readonly Route['permission'][]): Promise<readonly string[]> => {
      const found: string[] = [];
      for (const { method, path, permission, request } of Object.values<Route>(routes)) {
        if (!permissions.includes(permission)) continue;
        const body = request === undefined ? {} : { body: validBody(request.schema) };
        const { status } = await one.app.request(path, { method, headers: { 'x-systole-user': 'bob' }, ...body });
        if (status !== 403) found.push(`${method} ${path}: ${status}`);
      }
      return found;
    };
    await enforce();
    expect(await notDenied('read', 'write', 'root')).toEqual([]);
    await enforce({ kind: 'read', xpath: '/cib' });
    expect(await notDenied('write', 'root')).toEqual([]);
  });

  test('report an invalid body before a missing write permission, but after a missing read permission', async () => {
    await enforce();
    const request = { method: 'POST', headers: { 'x-systole-user': 'bob' }, body: '{"unknown":1}' };
    expect((await one.app.request(routes.testAlerts.path, request)).status).toBe(400);
    expect((await one.app.request(routes.takeOver.path, request)).status).toBe(400);
    expect((await one.app.request(routes.previewResilience.path, request)).status).toBe(403);
  });

  test('restrict reading', async () => {
    await enforce();
    const bob = clientOf('bob');
    const seen = await bob.cib();
    expect(seen.configuration.options).toHaveLength(1);
    expect(seen.configuration.acls).toEqual({ roles: [], targets: [], groups: [] });
    expect((await bob.status()).nodes).toEqual([]);
    const permission = { code: 'permission' };
    await expect(bob.listEvents()).rejects.toMatchObject(permission);
    await expect(bob.listTransitions()).rejects.toMatchObject(permission);
    await expect(bob.getFencingHistory()).rejects.toMatchObject(permission);
    await expect(bob.listConfigurations()).rejects.toMatchObject(permission);
  });

  test('prevent a conflict from revealing hidden values', async () => {
    await enforce({ kind: 'write', xpath: "//nvpair[@name='cluster-name']" });
    const bob = clientOf('bob');
    const edit = { type: 'set' as const, path: ['configuration', 'acls', 'roles'], before: 'guess', after: 'x' };
    await expect(bob.change(await changeOf(bob, [edit]))).rejects.toMatchObject({ code: 'conflict' });
    const conflict = await bob.change(await changeOf(bob, [edit])).catch((error: unknown) => error);
    expect(JSON.stringify(conflict)).not.toContain('admin');
  });

  test('are mentioned if a change collides with a hidden object', async () => {
    await enforce();
    const root = clientOf('root');
    const hidden = { id: 't', members: [] };
    await root.change(await changeOf(root, [{ type: 'insert', path: ['configuration', 'tags'], value: hidden }]));
    const bob = clientOf('bob');
    const edit = { type: 'insert' as const, path: ['configuration', 'tags'], value: { id: 't', members: ['x'] } };
    await expect(bob.change(await changeOf(bob, [edit]))).rejects.toMatchObject({
      code: 'permission',
      message: expect.stringContaining('bob may not change configuration.tags[t]'),
    });
  });

  test('that hide something are mentioned in the status', async () => {
    await enforce();
    expect((await clientOf('bob').status()).messages).toMatchObject([
      { text: expect.stringContaining('bob is shown') },
    ]);
  });

  test('do not apply to root', async () => {
    await enforce();
    const root = clientOf('root');
    await root.change(await changeOf(root, [option('cluster-name', 'x')]));
    expect((await root.listEvents()).events).not.toEqual([]);
  });

  test('cannot be bypassed by querying all nodes, granting oneself a role, disabling them, or restoring an old configuration', async () => {
    await enforce({ kind: 'write', xpath: "//nvpair[@name='batch-limit']" });
    const bob = clientOf('bob');
    await expect(bob.gather('events')).rejects.toMatchObject({ code: 'permission' });
    await expect(bob.gatherInput('tr_12345678')).rejects.toMatchObject({ code: 'permission' });
    await expect(bob.gather('files')).rejects.toMatchObject({ code: 'permission' });
    const { configuration } = await clientOf('root').cib();
    const [target] = configuration.acls.targets;
    const acls = { ...configuration.acls, targets: [{ ...target, id: 'bob', roles: ['admin'] }] };
    await expect(bob.replace({ ...configuration, acls })).rejects.toMatchObject({ code: 'permission' });
    await expect(bob.replace({ ...configuration, options: [] })).rejects.toMatchObject({ code: 'permission' });
    const before = (await clientOf('root').listConfigurations()).configurations[0]?.version.epoch ?? 0;
    await expect(bob.restoreConfiguration({ epoch: before, isUndo: true })).rejects.toMatchObject({
      code: 'permission',
    });
    expect((await clientOf('root').cib()).configuration).toEqual(configuration);
  });
});
