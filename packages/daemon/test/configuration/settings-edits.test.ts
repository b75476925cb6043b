import { type NetworkChange, sharedSettingsOf } from '@systole/api';
import type { FileEdit } from '@systole/node';
import { describe, expect, test } from 'vitest';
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

function after(text: string, ...changes: readonly FileEdit[]): { text: string; configuration: DaemonConfiguration } {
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

describe("adopting another node's settings", () => {
  const adopting = (source: string): FileEdit => {
    const { written, node } = after(source).configuration;
    return { type: 'adopt', settings: sharedSettingsOf(written, node) };
  };
  const own = `# Our cluster.
cluster: web
node: n2
nodes: [n1, n2, n3]
links:
  # The office network.
  - interface: eth0
    peers: [n1.example.com, 10.0.0.3]
timing:
  profile: wan # slow machines
  suspect: 2s
quorum:
  device:
    disk: /dev/sdc
watchdog: /dev/watchdog
`;

  test('changes only what differs, and keeps comments and what only this machine knows', () => {
    const source = `cluster: shop
wire_name: web
node: n1
nodes: [n1, n2, n4]
links:
  - { address: 10.0.0.1, peers: [10.0.0.2, 10.0.0.4] }
  - { address: 10.1.0.1, peers: [10.1.0.2, 10.1.0.4], priority: 5 }
timing: { profile: lan }
quorum: { device: { disk: /dev/sdb } }
`;
    expect(after(own, adopting(source)).text).toBe(`# Our cluster.
cluster: shop
node: n2
nodes: [n1, n2, n4]
links:
  # The office network.
  - interface: eth0
    peers: [n1.example.com, 10.0.0.4]
  - address: 10.1.0.2
    priority: 5
    peers: [10.1.0.1, 10.1.0.4]
timing:
  profile: lan # slow machines
quorum:
  device:
    disk: /dev/sdc
watchdog: /dev/watchdog
wire_name: web
`);
  });

  test('leaves a file that already has them unchanged', () => {
    expect(after(own, adopting(own)).text).toBe(own);
  });

  test('keeps the numbers of the remaining links, and leaves out one without an address for this node', () => {
    const two = after(pair, {
      type: 'setLink',
      link: 1,
      isNew: true,
      addresses: { n1: '10.1.0.1', n2: '10.1.0.2' },
      options: {},
    });
    const source = `cluster: web
node: n1
nodes: [n1, n2]
links:
  - { id: 1, address: 10.1.0.1, peers: [10.1.0.2] }
  - { id: 2, address: 10.2.0.1, multicast: 239.255.77.2 }
`;
    const { links, quorum } = after(two.text, adopting(source)).configuration;
    expect(links).toMatchObject([{ id: 1, address: '10.1.0.2', peers: ['10.1.0.1'] }]);
    expect(quorum).toEqual({});
  });

  test('fails if the result is invalid', () => {
    const settings = { source: 'n1', cluster: 'web', nodes: ['n1', 'n2'], links: [] };
    expect(() => after(pair, { type: 'adopt', settings })).toThrow('links must not be empty');
  });
});
