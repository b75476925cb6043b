/** The facts that the daemon adds to findings, beyond the status itself. */
import type { EventRow, StatusReport, StatusFinding } from '@systole/api';
import { expect, test } from 'vitest';
import { ChangeTimes } from '../src/change-times.ts';
import { OneNode } from '../../daemon/test/http/one-node.ts';

const pair = (name: string, value: string) => ({ id: `x-${name}`, name, value });
async function change(one: OneNode, path: readonly unknown[], value: object, command: string): Promise<void> {
  const edits = [{ type: 'insert', path: ['configuration', ...path], value }];
  const { status, body } = await one.post('/v1/cib/change', { change: { base: one.node.cib.version, edits }, command });
  expect(body).toMatchObject({ version: expect.anything() });
  expect(status).toBe(200);
}

const findingsOf = async (one: OneNode, user = 'root'): Promise<readonly StatusFinding[]> => {
  const response = await one.app.request('/v1/status', { headers: { 'x-systole-user': user } });
  return ((await response.json()) as StatusReport).troubles ?? [];
};

test('a standby node is reported with who put it in standby and how to bring it back', async () => {
  const one = new OneNode();
  const standby = { id: 'nodes-n1', pairs: [pair('standby', 'on')] };
  await change(one, ['nodes', { id: 'n1' }, 'attributes'], standby, 'node standby n1');
  await change(one, ['nodes'], { id: 'n2', name: 'n2', attributes: [], utilization: [] }, 'another change');
  const found = (await findingsOf(one)).find(({ code }) => code === 'node.standby');
  expect(found).toMatchObject({
    cause: 'set by unknown (node standby n1)',
    since: expect.any(Number),
    about: { node: 'n1' },
    cures: [
      { label: 'Take n1 out of standby', draft: { lines: ['node online n1'] }, command: 'systole node online n1' },
    ],
  });
});

test('a constraint left by a move is a note, with the command that clears it', async () => {
  const one = new OneNode();
  const agent = { class: 'ocf', provider: 'systole', type: 'dummy' };
  const lists = { meta: [], parameters: [], operations: { list: [] }, utilization: [] };
  await change(one, ['resources'], { kind: 'primitive', id: 'web', agent, ...lists }, 'configure primitive web');
  const value = { kind: 'location', id: 'cli-prefer-web', resource: 'web', node: 'n1', score: 1_000_000, rules: [] };
  await change(one, ['constraints'], value, 'resource move web n1');
  one.run(20_000);
  expect(await findingsOf(one)).toContainEqual(
    expect.objectContaining({ code: 'move.leftover', level: 'note', about: { resource: 'web' } }),
  );
});

test('an absent node is dated from its last heartbeat, until it returns', () => {
  const listeners: ((row: EventRow) => void)[] = [];
  const row = (at: number, event: string, fields: EventRow['fields']): EventRow => ({
    number: at,
    at,
    level: 'warn',
    subsystem: 'crm',
    event,
    text: event,
    fields,
  });
  const beginnings = new ChangeTimes({
    from: () => [row(1000, 'node.lost', { node: 'n2', silentMs: 350 })],
    outputOf: ({ fields }: EventRow) => fields['output'],
    listen: (listener) => {
      listeners.push(listener);
      return () => undefined;
    },
  });
  const tell = (next: EventRow): void => listeners.forEach((listener) => listener(next));
  expect(beginnings.facts.departures.get('n2')).toEqual({
    at: 650,
    text: 'it was lost without shutting down',
    isLost: true,
  });
  tell(row(9000, 'node.fenced', { node: 'n2', devices: ['power1'] }));
  expect(beginnings.facts.departures.get('n2')).toEqual({ at: 650, text: 'it was fenced by the device power1' });
  tell(row(10_000, 'node.joined', { node: 'n2' }));
  expect(beginnings.facts.departures.size).toBe(0);
});

test('a device based on a template can power a node on like any other', async () => {
  const one = new OneNode();
  const lists = { meta: [], parameters: [], operations: { list: [] }, utilization: [] };
  const parameters = [{ id: 'power-p', pairs: [pair('pcmk_host_list', 'n2')] }];
  const agent = { class: 'stonith', type: 'fence_dummy' };
  await change(one, ['resources'], { kind: 'template', id: 'power', agent, ...lists, parameters }, 'rsc_template');
  await change(one, ['resources'], { kind: 'primitive', id: 'power2', template: 'power', ...lists }, 'primitive');
  await change(one, ['nodes'], { id: 'n2', name: 'n2', attributes: [], utilization: [] }, 'a second node');
  const offline = (await findingsOf(one)).find(({ code }) => code === 'node.offline');
  expect(offline?.cures).toMatchObject([{ draft: { act: 'fence', node: 'n2', action: 'on' } }]);
});

test('a clone without running instances has a row, and is a finding unless it was stopped deliberately', async () => {
  const one = new OneNode();
  const agent = { class: 'ocf', provider: 'systole', type: 'dummy' };
  const lists = { meta: [], parameters: [], operations: { list: [] }, utilization: [] };
  for (const [id, meta] of [
    ['web', []],
    ['db', [{ id: 'db-meta', pairs: [pair('target-role', 'Stopped')] }]],
  ] as const) {
    const member = { kind: 'primitive', id, agent, ...lists };
    const clone = { kind: 'clone', id: `${id}s`, meta, parameters: [], member };
    const ban = { kind: 'location', id: `no-${id}`, resource: `${id}s`, node: 'n1', score: -1_000_000, rules: [] };
    await change(one, ['resources'], clone, 'configure clone');
    await change(one, ['constraints'], ban, 'configure location');
  }
  one.run(20_000);
  expect(one.backend.status.report().resources).toMatchObject([
    { id: 'db', within: 'dbs', role: 'Stopped', nodes: [], flags: ['disabled'] },
    { id: 'web', within: 'webs', role: 'Stopped', nodes: [], flags: [] },
  ]);
  const nowhere = (await findingsOf(one)).filter(({ code }) => code === 'resource.nowhere');
  expect(nowhere).toMatchObject([{ text: 'web is not running' }]);
});

test('a warning is given if every fence device is stopped', async () => {
  const one = new OneNode();
  const agent = { class: 'stonith', type: 'fence_dummy' };
  const add = (id: string, pairs: readonly object[]): Promise<void> => {
    const lists = { meta: [{ id: `${id}-meta`, pairs }], parameters: [], operations: { list: [] }, utilization: [] };
    return change(one, ['resources'], { kind: 'primitive', id, agent, ...lists }, 'configure primitive');
  };
  const said = async (): Promise<string> => (await findingsOf(one)).map(({ text }) => text).join('\n');
  await add('power', [pair('target-role', 'Stopped')]);
  expect(await said()).toContain('all fence devices are stopped: systole resource start power');
  await add('spare', []);
  expect(await said()).not.toContain('no node can be fenced');
});
