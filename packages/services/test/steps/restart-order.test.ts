import { expect, test } from 'vitest';
import { reloadOrder } from '../../src/steps/restart-order.ts';

const service = { name: 'web', servers: ['php', 'nginx'], addresses: [{ id: 'ip', ip: '10.0.0.100' }], followers: [] };
const on = (id: string, nodes: string, role = 'Started') =>
  nodes.split(' ').map((node) => ({ id, role, nodes: [node] }));

test.for([
  ['standbys come first', [on('php', 'n3 n1 n2'), on('nginx', 'n1 n2 n3'), on('ip', 'n1')], 'n2 n3 n1'],
  ['a node that runs only a part is skipped', [on('php', 'n1 n2'), on('nginx', 'n2'), on('ip', 'n2')], 'n2'],
  [
    'a primary comes last',
    [on('php', 'n1 n2'), on('nginx', 'n1', 'Promoted'), on('nginx', 'n2', 'Unpromoted')],
    'n2 n1',
  ],
  ['other services do not count', [on('php:0', 'n1 n2'), on('nginx:0', 'n1 n2'), on('other', 'n1 n3')], 'n1 n2'],
  ['a stopped service has no node', [on('ip', 'n1')], ''],
] as const)('in a reload, %s', ([, rows, order]) => {
  expect(reloadOrder(service, rows.flat()).join(' ')).toBe(order);
});
