import { strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { parseListeners, portFacts } from '../src/resilience/port-conflicts.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, factsOf, fence, present, web } from './resilience-support.ts';

const owners = [{ unit: 'nginx.service', resource: 'web', isSingle: true }];
const listening = (socket: string, unit: string): string =>
  `LISTEN 0      511    ${socket} 0.0.0.0:* cgroup:/system.slice/${unit}\n`;

test("a node publishes the fixed ports of a resource's unit", () => {
  const output = ['0.0.0.0:80', '[::]:80', '0.0.0.0:41234']
    .map((socket) => listening(socket, 'nginx.service'))
    .join('');
  expect(portFacts(parseListeners(output + listening('*:22', 'ssh.service')), owners, []).ports).toEqual([
    { resource: 'web', address: '0.0.0.0', port: 80 },
    { resource: 'web', address: '[::]', port: 80 },
  ]);
});

test('a node publishes the ports of a command, which do not conflict with themselves', () => {
  const ports = [{ resource: 'app', address: '*', port: 8080 }];
  const listeners = parseListeners(listening('*:8080', 'systole.service') + listening('*:9090', 'systole.service'));
  expect(portFacts(listeners, [], ports, ports)).toEqual({ ports, portConflicts: [] });
});

test.each([
  ['0.0.0.0:80', 'certbot.service', true],
  ['*:80', 'certbot.service', true],
  ['10.0.0.100%eth0:80', 'certbot.service', true],
  ['127.0.0.1:80', 'certbot.service', false],
  ['[::]:80', 'certbot.service', false],
  ['0.0.0.0:8080', 'certbot.service', false],
  ['0.0.0.0:80', 'nginx.service', false],
  ['0.0.0.0:80', 'systole-resources.service', false],
  ['0.0.0.0:80', 'systole-command-shop-1234.scope', false],
])('%s of %s conflicts with 10.0.0.100:80: %s', (socket, holder, isConflict) => {
  const needed = [{ resource: 'web', address: '10.0.0.100', port: 80 }];
  expect(portFacts(parseListeners(listening(socket, holder)), owners, needed).portConflicts).toEqual(
    isConflict ? [{ resource: 'web', port: 80, holder }] : [],
  );
});

test('a failover is predicted to fail if the port is taken on every standby', async () => {
  const taken = { portConflicts: [{ resource: 'web', port: 80, holder: 'certbot.service' }] };
  const predict = async (...nodes: readonly string[]): Promise<string> => {
    const facts = factsOf(cluster([fence, ...web]), { readiness: new Map(nodes.map((node) => [node, taken])) });
    const losses = await analyzeLosses(facts, (cib, node) => Promise.resolve(strandedServices(cib, node, present)));
    return summarizeLosses(losses, []).summary;
  };
  expect(await predict('n2')).toBe('Survives the loss of any one node');
  expect(await predict('n2', 'n3')).toContain('port 80 is in use on n2 by a process in certbot.service');
});
