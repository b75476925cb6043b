/** The daemon's routes, the fields of their responses, and the metrics, which monitoring and scripts rely on. */
import { routes } from '@systole/api';
import { instant } from '@systole/kernel';
import { ownMetrics } from '../../packages/daemon/src/http/metrics.ts';
import { OneNode } from '../../packages/daemon/test/http/one-node.ts';
import { VirtualNodes } from '../../packages/node/test/virtual-nodes.ts';
import { test } from 'vitest';
import { expectKept, type Json } from './compare.ts';
import { shownFields } from './fields.ts';
import { requests } from './sample-requests.ts';

const readers = 'programs that use the HTTP interface, systole of another release included';

async function describeAnswer(one: OneNode, method: string, path: string, body?: unknown): Promise<Json> {
  const headers = { 'content-type': 'application/json', 'x-systole-user': 'tester' };
  const sent = body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) };
  const response = await one.app.request(path, { method, headers, ...sent });
  const text = await response.text();
  const isJson = response.headers.get('content-type')?.startsWith('application/json') === true;
  return { status: response.status, answer: isJson ? shownFields(JSON.parse(text)) : text };
}

test('routes keep the fields of their responses', async () => {
  const one = new OneNode();
  const answers: Record<string, Json> = {};
  for (const [method, path, body] of requests(one)) {
    const name = `${method} ${path}`;
    answers[name in answers ? `${name} again` : name] = await describeAnswer(one, method, path, body);
    one.run(3000);
  }
  const paths = Object.fromEntries(Object.entries(routes).map(([id, { path }]) => [id, path]));
  expectKept('routes', { paths, answers }, readers);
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
