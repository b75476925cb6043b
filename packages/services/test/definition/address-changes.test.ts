import type { ResourceRow } from '@systole/api';
import { expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { addressChanges, judgeAddress } from '../../src/definition/address-changes.ts';
import { assign, edited } from '../../src/definition/draft-edits.ts';
import { added, node, service } from './support.ts';

const shop = added(service('shop --unit shop --ip 10.0.0.100 --stateless')).configuration;
const before = configured('primitive own IPaddr2 params ip=10.0.0.9', shop);

const changes = (id: string, name: string, value: string) =>
  addressChanges(
    before,
    edited(before, (draft) => assign(draft, id, 'parameters', name, value)),
  );

const row = (id: string, more: Partial<ResourceRow> = {}) =>
  ({ id, managed: true, nodes: ['n1'], ...more }) as ResourceRow;
const pair = [node('n1'), node('n2')];
const routed = node('n2', { networks: [{ nic: 'eth1', address: '10.1.0.2', prefix: 24 }] });
const answered = pair.map(({ node: name }) => node(name, { addressOwner: '02:00:00:00:00:01' }));

test.each([
  ['refuses another network', 'shop-ip ip 10.1.0.100', pair, {}, 'refused'],
  ['refuses an unknown interface', 'shop-ip nic eth9', pair, {}, 'refused'],
  ["refuses another host's address", 'shop-ip ip 10.0.0.50', answered, {}, 'refused'],
  ['accepts a free address', 'shop-ip ip 10.0.0.101', pair, {}, 'accepted'],
  ['accepts an address that the cluster holds', 'shop-ip nic eth0', answered, {}, 'accepted'],
  ['accepts what no node could check', 'shop-ip ip 10.1.0.100', [], {}, 'accepted'],
  ['warns if one node can use it', 'shop-ip ip 10.1.0.100', [node('n1'), routed], {}, 'warned'],
  ['warns if it is unmanaged', 'shop-ip ip 10.1.0.100', pair, { managed: false }, 'warned'],
  ['warns if it is stopped', 'shop-ip ip 10.1.0.100', pair, { nodes: [] }, 'warned'],
  ['warns if it is hand-written', 'own ip 10.1.0.100', pair, {}, 'warned'],
])('an edit of an address: %s', (_, edit, nodes, state, outcome) => {
  const [id = '', name = '', value = ''] = edit.split(' ');
  const verdicts = changes(id, name, value).map((change) => judgeAddress(change, nodes, [row(id, state)]));
  expect(
    verdicts.map(({ problems, isRefused }) => (isRefused ? 'refused' : problems.length > 0 ? 'warned' : 'accepted')),
  ).toEqual([outcome]);
});

test('other edits, and new addresses, are not checked', () => {
  expect(changes('shop-ip', 'iflabel', 'a')).toEqual([]);
  expect(addressChanges(shop, before)).toEqual([]);
});
