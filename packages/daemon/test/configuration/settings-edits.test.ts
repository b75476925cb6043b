import type { NetworkChange } from '@systole/api';
import { expect, test } from 'vitest';
import type { DaemonConfiguration } from '../../src/configuration/configuration.ts';
import { changed } from '../../src/configuration/node-file.ts';

const pair = `# Our cluster.
cluster: web
node: n2
nodes: [n1, n2]
links:
  - address: 10.0.0.2
    peers: [10.0.0.1]
quorum:
  two_node: true
`;

function after(
  text: string,
  ...changes: readonly NetworkChange[]
): { text: string; configuration: DaemonConfiguration } {
  const [change, ...rest] = changes;
  const result = changed(text, '/etc/systole/systole.yaml', change ?? { type: 'setQuorum', settings: {} });
  if (!result.ok) throw new Error(result.error);
  return rest.length === 0 ? result.value : after(result.value.text, ...rest);
}

const adding = (address?: string): NetworkChange => ({
  type: 'addNode',
  name: 'n3',
  addresses: { n1: { 0: '10.0.0.1' }, n2: { 0: '10.0.0.2' }, n3: address === undefined ? {} : { 0: address } },
});

test('adding a node lists it with its address, and keeps two_node valid', () => {
  const { text, configuration } = after(pair, adding('10.0.0.3'));
  expect(configuration).toMatchObject({
    nodes: ['n1', 'n2', 'n3'],
    links: [{ peers: ['10.0.0.1', '10.0.0.3'] }],
    quorum: { two_node: 'auto' },
  });
  expect(text).toContain('# Our cluster.');
  expect(after(text, adding()).text).toBe(text);
});

test('adding a listed node replaces its address', () => {
  const { links } = after(pair, adding('10.0.0.3'), adding('10.0.0.13')).configuration;
  expect(links[0]?.peers).toEqual(['10.0.0.1', '10.0.0.13']);
});

test('a unicast link needs the address of the new node', () => {
  expect(() => after(pair, adding())).toThrow('link 0 uses unicast, so it needs the address of n3');
});

test('a file without a node list learns of all members', () => {
  const text = 'cluster: web\nnode: n2\nlinks: [{ address: 10.0.0.2, multicast: 239.255.77.1 }]\n';
  expect(after(text, adding()).configuration.nodes).toEqual(['n2', 'n1', 'n3']);
});

test('removing one of two nodes keeps two_node valid', () => {
  const { configuration } = after(pair, { type: 'removeNode', name: 'n1' });
  expect(configuration).toMatchObject({ nodes: ['n2'], quorum: { two_node: 'auto' } });
});

test('quorum settings are merged, and defaults leave nothing behind', () => {
  const set = { type: 'setQuorum', settings: { votes: { n1: 0 }, device: { arbiter: ['10.0.0.9'] } } } as const;
  expect(after(pair, set).configuration.quorum).toEqual({ two_node: 'auto', ...set.settings });
  const reset = { type: 'setQuorum', settings: { votes: { n1: 1 }, device: null, two_node: null } } as const;
  expect(after(pair, set, reset).text).not.toContain('quorum');
});
