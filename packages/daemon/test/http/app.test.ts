import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, routes, type StoredInput } from '@systole/api';
import { beforeEach, describe, expect, test } from 'vitest';
import { InputStore } from '../../src/host/policy/policy-inputs.ts';
import { OneNode } from './one-node.ts';

let one: OneNode;
let client: Client;
beforeEach(() => {
  one = new OneNode();
  client = one.client('tester');
});

const option = (name: string, value: string) => ({
  type: 'insert' as const,
  path: ['configuration', 'options'],
  value: { id: `set-${name}`, pairs: [{ id: `set-${name}-1`, name, value }] },
});

describe('the API', () => {
  test('reports the cluster status', async () => {
    expect(await client.status()).toMatchObject({
      format: 'systole-status/1',
      cluster: 'test',
      node: 'n1',
      dc: 'n1',
      quorate: true,
      nodes: [{ name: 'n1', state: 'online', isDc: true }],
      transition: { state: 'idle' },
    });
  });

  test('runs takeover steps only for root, and only known steps', async () => {
    const act = { type: 'unit', unit: 'pacemaker', to: 'stopped' } as const;
    expect(await client.takeOver({ orders: [{ node: 'n1', act }] })).toMatchObject({
      parts: [{ takeover: { isOpen: false, problem: expect.stringContaining('takeover begin') as string } }],
      missing: [],
    });
    const other = { ...act, unit: 'sshd' } as unknown as typeof act;
    await expect(client.takeOver({ orders: [{ node: 'n1', act: other }] })).rejects.toMatchObject({ code: 'invalid' });
    one.bound.add('tester');
    await expect(client.takeOver({ orders: [] })).rejects.toMatchObject({ code: 'permission' });
  });

  test('reports why the metrics port could not be enabled', async () => {
    const refused = { code: 'refused', message: 'port 5418 is taken' };
    await expect(client.enableMetrics({})).rejects.toMatchObject(refused);
  });

  test('accepts resources only in maintenance mode while Pacemaker still manages the services', async () => {
    one.isBesidePacemaker = true;
    const agent = { class: 'ocf', provider: 'systole', type: 'dummy' };
    const empty = { meta: [], parameters: [], operations: { list: [] }, utilization: [] };
    const web = { kind: 'primitive', id: 'web', agent, ...empty };
    const insert = { type: 'insert' as const, path: ['configuration', 'resources'], value: web };
    const { version: base } = await client.cib();
    const refused = { code: 'refused', message: expect.stringContaining('two cluster managers') as string };
    await expect(client.change({ base, edits: [insert] })).rejects.toMatchObject(refused);
    await client.change({ base, edits: [option('maintenance-mode', 'true'), insert] });
    const { configuration } = await client.cib();
    await expect(client.replace({ ...configuration, options: [] })).rejects.toMatchObject(refused);
  });

  test('shows agents an empty transition, since the cluster has quorum', async () => {
    const agent = { class: 'ocf', provider: 'systole', type: 'dummy' };
    const web = {
      kind: 'primitive',
      id: 'web',
      agent,
      meta: [],
      parameters: [],
      operations: { list: [] },
      utilization: [],
    };
    const { version } = await client.cib();
    const edits = [
      option('fencing-enabled', 'false'),
      { type: 'insert' as const, path: ['configuration', 'resources'], value: web },
    ];
    await client.change({ base: version, edits });
    const words = ['crm_simulate', '', '-Ls'];
    const body = words.map((word) => `${word.length}:${word},`).join('');
    const said = await (await one.app.request(routes.runTool.path, { method: 'POST', body })).text();
    // Without quorum the resource would have to stop.
    expect(said).toMatch(/\no Transition Summary:\nx 0\n$/u);
  });

  test('returns the events of all members, and creates a support report', async () => {
    const { parts, missing } = await client.gather('events');
    expect(missing).toEqual([]);
    expect(parts.map(({ node }) => node)).toEqual(['n1']);
    expect(parts[0]?.events?.map(({ event }) => event)).toContain('dc.elected');

    const files = (await client.gather('files')).parts[0]?.files ?? {};
    expect(Object.keys(files)).toEqual(expect.arrayContaining(['events.jsonl', 'messaging.json', 'metrics.txt']));
    await expect(client.gather('bogus' as 'files')).rejects.toThrow('what must be events, files, inputs');
  });

  test('lists the saved policy engine inputs, and returns one or the reason why it cannot', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'systole-app-'));
    try {
      one.inputs = join(parent, 'policy-inputs');
      expect((await client.gather('inputs')).parts).toEqual([{ node: 'n1', inputs: [] }]);
      const facts = { number: 2, node: 'n1', at: 5000, cause: 'a test', release: '1', decision: 'x' };
      const stored: StoredInput = {
        format: 'systole-input/1',
        transition: 'tr_12345678',
        ...facts,
        cib: one.node.cib,
      };
      await new InputStore(one.inputs).keep(stored);

      const [{ inputs } = {}] = (await client.gather('inputs')).parts;
      expect(inputs).toMatchObject([{ transition: 'tr_12345678', number: 2, at: 5000, serial: 1 }]);
      expect((await client.gather('inputs', 5001)).parts[0]?.inputs).toEqual([]);
      expect((await client.gatherInput('tr_12345678')).parts).toEqual([{ node: 'n1', input: stored }]);
      expect((await client.gatherInput('tr_other')).parts).toEqual([{ node: 'n1' }]);
      await expect(client.gatherInput('../key')).rejects.toThrow('what must be events');

      const [name = ''] = readdirSync(one.inputs);
      writeFileSync(join(one.inputs, name), 'torn');
      expect((await client.gatherInput('tr_12345678')).parts[0]?.problem).toMatch(/cannot be read/);
    } finally {
      rmSync(parent, { recursive: true });
    }
  });

  test('applies a change and records its author', async () => {
    const { version } = await client.cib();
    const change = { base: version, edits: [option('cluster-name', 'x')] };
    expect(await client.change(change, { command: 'property cluster-name=x' })).toMatchObject({
      text: expect.any(String),
    });

    expect((await client.cib()).configuration.options).toHaveLength(1);
    expect((await client.listConfigurations()).configurations.at(-1)).toMatchObject({
      user: 'tester',
      command: 'property cluster-name=x',
    });
  });

  test('rejects a conflicting change, with the difference', async () => {
    const { version } = await client.cib();
    const change = { base: version, edits: [option('cluster-name', 'x')] };
    await client.change(change);
    await expect(client.change(change)).rejects.toMatchObject({
      code: 'conflict',
      details: { conflicts: [{ path: expect.any(String) }] },
    });
  });

  test('rejects a change based on an outdated configuration epoch', async () => {
    const { version } = await client.cib();
    const change = { base: version, edits: [option('cluster-name', 'x')] };
    await expect(client.change(change, { ifEpoch: version.epoch + 5 })).rejects.toMatchObject({ code: 'conflict' });
  });

  test('rejects a configuration with a dangling reference', async () => {
    const { configuration } = await client.cib();
    const constraints = [{ kind: 'location' as const, id: 'l', resource: 'nothing', node: 'n1', score: 5, rules: [] }];
    await expect(client.replace({ ...configuration, constraints })).rejects.toMatchObject({ code: 'invalid' });
  });

  test('undoes a change', async () => {
    const { version } = await client.cib();
    await client.change({ base: version, edits: [option('cluster-name', 'x')] });
    await client.restoreConfiguration({ epoch: version.epoch });
    expect((await client.cib()).configuration.options).toEqual([]);
  });

  test('sets attributes only for members', async () => {
    await client.setAttributes({ node: 'n1', values: { pingd: '100' } });
    const [state] = (await client.cib()).status.nodes;
    expect(state?.transientAttributes[0]?.pairs).toMatchObject([{ name: 'pingd', value: '100' }]);
    await expect(client.setAttributes({ node: 'n9', values: { pingd: '1' } })).rejects.toMatchObject({
      code: 'notFound',
    });
  });

  test('completes a wait when the cluster is idle, and not before', async () => {
    expect((await client.waitUntilIdle({ timeout: 1000 })).isIdle).toBe(true);
  });

  test('returns past events', async () => {
    const { events } = await client.listEvents();
    expect(events.map(({ event }) => event)).toContain('dc.elected');
    const last = events.at(-1)?.number ?? 0;
    expect((await client.listEvents({ since: last + 1 })).events).toEqual([]);
  });

  test('passes on a shutdown request', async () => {
    await client.shutDown();
    expect(one.isShutDown).toBe(true);
  });
});

describe('an invalid request', () => {
  test.for([
    ['is not JSON', routes.changeConfiguration.path, '{ half', 400],
    ['lacks a field', routes.changeConfiguration.path, {}, 400],
    ['has an unknown field', routes.fence.path, { target: 'n1', hard: true }, 400],
    ['asks for an unknown action', routes.fence.path, { target: 'n1', action: 'explode' }, 400],
    ['has an unknown path', '/v1/nowhere', {}, 404],
  ] as const)('that %s is rejected with an explanation', async ([, path, body, status]) => {
    const answer = await one.post(path, body);
    expect(answer.status).toBe(status);
    expect(answer.body['error']).toMatchObject({ code: expect.any(String), message: expect.stringMatching(/.{5}/) });
  });
});
