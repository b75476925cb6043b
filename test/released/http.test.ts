/** Each route of the daemon and the fields of what it answers, and the metrics: monitoring and scripts read them. */
import { routes } from '@systole/api';
import { instant } from '@systole/kernel';
import { ownMetrics } from '../../packages/daemon/src/http/metrics.ts';
import { OneNode } from '../../packages/daemon/test/http/one-node.ts';
import { VirtualNodes } from '../../packages/node/test/virtual-nodes.ts';
import { test } from 'vitest';
import { expectKept, type Json } from './compare.ts';
import { shownFields } from './fields.ts';

const readers = 'programs that use the HTTP interface, systole of another release included';

const primitive = (id: string, more: object = {}) => ({
  kind: 'primitive',
  id,
  agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
  meta: [],
  parameters: [],
  operations: { list: [] },
  utilization: [],
  ...more,
});
const insert = (part: string, value: object) => ({ type: 'insert', path: ['configuration', part], value });
const option = (name: string, value: string) =>
  insert('options', { id: `set-${name}`, pairs: [{ id: `set-${name}-1`, name, value }] });

async function describeAnswer(one: OneNode, method: string, path: string, body?: unknown): Promise<Json> {
  const headers = { 'content-type': 'application/json', 'x-systole-user': 'tester' };
  const sent = body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) };
  const response = await one.app.request(path, { method, headers, ...sent });
  const text = await response.text();
  const isJson = response.headers.get('content-type')?.startsWith('application/json') === true;
  return { status: response.status, answer: isJson ? shownFields(JSON.parse(text)) : text };
}

/** In this order: what one leaves behind the next one shows. */
const requests = (one: OneNode): readonly (readonly [method: string, path: string, body?: unknown])[] => {
  const base = one.node.cib.version;
  const edits = [
    option('fencing-enabled', 'false'),
    insert('nodes', { id: 'n2', name: 'n2', attributes: [], utilization: [] }),
    insert('resources', { kind: 'group', id: 'all', meta: [], parameters: [], members: [primitive('web')] }),
    insert('resources', primitive('db')),
  ];
  return [
    ['POST', routes.change, { change: { base, edits }, command: 'x' }],
    ['POST', routes.attributes, { node: 'n1', values: { pingd: '100', 'fail-count-db#start_0': '3' } }],
    ['POST', routes.confirmDown, { target: 'n2' }],
    ['GET', routes.status],
    ['GET', routes.cib],
    ['GET', routes.configurations],
    ['GET', `${routes.configurationAt}?epoch=0`],
    ['GET', routes.messaging],
    ['POST', routes.recordMessaging],
    ['GET', routes.quorum],
    ['GET', routes.network],
    ['GET', routes.keys],
    ['GET', routes.transitions],
    ['GET', routes.fencingHistory],
    ['GET', `${routes.devices}?target=n2`],
    ['GET', routes.events],
    ['GET', `${routes.gather}?what=events`],
    ['GET', `${routes.gather}?what=files`],
    ['GET', `${routes.gather}?what=inputs`],
    ['GET', `${routes.gather}?what=likeness`],
    ['GET', `${routes.wait}?timeout=0`],
    ['POST', routes.testAlerts, {}],
    ['POST', routes.agentCommand, '8:crm_node,0:,2:-n,'],
    ['POST', routes.cleanUp, { resource: 'db' }],
    ['POST', routes.readmit, { target: 'n1' }],
    ['POST', `${routes.fencingHistory}/clean`],
    ['POST', routes.undo, { epoch: base.epoch }],
    ['POST', routes.replace, { configuration: one.node.cib.configuration }],
    ['POST', routes.fence, { target: 'n9' }],
    ['POST', routes.change, { change: { base, edits: [{ type: 'set', path: ['configuration', 'x'], before: 'a' }] } }],
    ['POST', routes.quorumProceed],
    ['POST', routes.quorumForce],
    ['POST', routes.shutDown],
  ];
};

test('routes keep the fields of their answers', async () => {
  const one = new OneNode();
  const answers: Record<string, Json> = {};
  for (const [method, path, body] of requests(one)) {
    const name = `${method} ${path}`;
    answers[name in answers ? `${name} again` : name] = await describeAnswer(one, method, path, body);
    one.run(3000);
  }
  expectKept('routes', { paths: routes, answers }, readers);
});

test('metrics keep their names and labels', async () => {
  const nodes = new VirtualNodes(['n1', 'n2']);
  nodes.run(5000);
  const counters = () => ({ turns: 1 });
  const text = await ownMetrics({
    disk: { health: undefined, flushMs: 1 },
    unresolvedNames: () => 0,
    node: nodes.node('n1'),
    now: () => instant(6000),
    counters,
  }).metrics();
  const types = [...text.matchAll(/^# TYPE (systole_\w+) (\w+)$/gm)].map(([, name, type]) => [name, type] as const);
  const series = [...text.matchAll(/^(systole_\w+\{.*\}) /gm)].map(([, labels]) => [labels, 'is there'] as const);
  expectKept('metrics', Object.fromEntries([...types, ...series]), 'dashboards and alarms');
});
