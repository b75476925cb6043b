/** Mixes members of this release with members of an earlier one without remote node support. */
import { diff, type Resource } from '@systole/cib';
import { protocolRange } from '@systole/messaging';
import { describe, expect, test } from 'vitest';
import { VirtualNodes } from '../virtual-nodes.ts';

const earlier = { min: 1, max: 1 } as const;

const connection = {
  kind: 'primitive',
  id: 'r1',
  agent: { class: 'ocf', provider: 'pacemaker', type: 'remote' },
  meta: [],
  parameters: [],
  operations: { list: [] },
  utilization: [],
} as const;

const configure = (nodes: VirtualNodes, resources: readonly Resource[]): void => {
  const { cib } = nodes.node('a');
  const change = diff(cib, { ...cib, configuration: { ...cib.configuration, resources } });
  expect(nodes.ask('a', { type: 'change', change, user: 'root' })).toMatchObject({ ok: true });
};

const membersOf = (nodes: VirtualNodes, name: string): readonly string[] =>
  nodes
    .node(name)
    .controller.state.members.map((member) => member.name)
    .toSorted();

describe('a member without remote node support', () => {
  test('is locked out once the cluster has remote nodes and it has left, and is admitted after its upgrade', () => {
    const nodes = new VirtualNodes(['a', 'b', 'c'], { c: earlier });
    nodes.run(3000);
    configure(nodes, [connection]);
    expect(membersOf(nodes, 'a')).toEqual(['a', 'b', 'c']);
    expect(nodes.machine('a').disk.cib?.format).toBe('systole-cib/1');

    // It stops for its upgrade. All remaining members support remote nodes.
    nodes.crash('c');
    nodes.run(2000);
    expect(['a', 'b'].map((name) => nodes.machine(name).disk.cib?.format)).toEqual(['systole-cib/2', 'systole-cib/2']);

    // It returns without the upgrade and is rejected, even after the others have restarted.
    nodes.start('c');
    nodes.run(5000);
    expect(membersOf(nodes, 'a')).toEqual(['a', 'b']);
    expect(nodes.node('c').controller.state.quorum).toBe('lost');
    expect(nodes.reports.filter((line) => line.startsWith('a noCommonProtocol'))).toEqual([
      expect.stringContaining('c runs an earlier release'),
    ]);
    for (const name of ['a', 'b']) nodes.crash(name);
    nodes.run(1000);
    nodes.start('a');
    nodes.run(5000);
    expect([membersOf(nodes, 'a'), membersOf(nodes, 'c')]).toEqual([['a'], ['c']]);

    nodes.crash('c');
    nodes.speaks.set('c', protocolRange);
    nodes.start('c');
    nodes.run(5000);
    expect(membersOf(nodes, 'a')).toEqual(['a', 'c']);
  });

  test('is admitted again once the cluster has no remote nodes', () => {
    const nodes = new VirtualNodes(['a', 'b', 'c'], { c: earlier });
    nodes.crash('c');
    nodes.run(3000);
    configure(nodes, [connection]);
    nodes.start('c');
    nodes.run(3000);
    expect(membersOf(nodes, 'a')).toEqual(['a', 'b']);
    configure(nodes, []);
    nodes.run(3000);
    expect(membersOf(nodes, 'a')).toEqual(['a', 'b', 'c']);
    expect(nodes.machine('a').disk.cib?.format).toBe('systole-cib/1');
  });
});

test('a release that cannot run a primitive inside a bundle is locked out once it has left, until the bundle is removed', () => {
  const nodes = new VirtualNodes(['a', 'b', 'c'], { c: { min: 1, max: 2 } });
  const primitive = { ...connection, id: 'www', agent: { class: 'ocf', provider: 'heartbeat', type: 'nginx' } };
  const container = { containerType: 'podman', container: { image: 'x' }, ports: [], storage: [] };
  nodes.run(3000);
  configure(nodes, [{ kind: 'bundle', id: 'web', meta: [], parameters: [], ...container, primitive }]);
  expect(nodes.machine('a').disk.cib?.format).toBe('systole-cib/1');
  nodes.crash('c');
  nodes.run(2000);
  nodes.start('c');
  nodes.run(3000);
  expect([membersOf(nodes, 'a'), nodes.machine('a').disk.cib?.format]).toEqual([['a', 'b'], 'systole-cib/3']);
  configure(nodes, []);
  nodes.run(3000);
  expect(membersOf(nodes, 'a')).toEqual(['a', 'b', 'c']);
});
