/** Members of an earlier release, which do not know remote nodes, beside those of this one. */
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

describe('a member of a release that does not know remote nodes', () => {
  test('is one until the cluster has some and all know them; then it is told apart, and let in once it is upgraded', () => {
    const nodes = new VirtualNodes(['a', 'b', 'c'], { c: earlier });
    nodes.run(3000);
    configure(nodes, [connection]);
    expect(membersOf(nodes, 'a')).toEqual(['a', 'b', 'c']);
    expect(nodes.machine('a').disk.cib?.format).toBe('systole-cib/1');

    // It stops, to be upgraded: the others know remote nodes.
    nodes.crash('c');
    nodes.run(2000);
    expect(['a', 'b'].map((name) => nodes.machine(name).disk.cib?.format)).toEqual(['systole-cib/2', 'systole-cib/2']);

    // It comes back as it was, and is not let in, also after the others have been off.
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

  test('is let in again when the cluster has no remote nodes any more', () => {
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

test('a release that cannot run a primitive inside a bundle is kept out once it has left, until the bundle is gone', () => {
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
