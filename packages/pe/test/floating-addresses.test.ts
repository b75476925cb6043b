import { describe, expect, test } from 'vitest';
import { dummy, meta, placed } from './support/cluster.ts';
import { decided, decidedAfter } from './support/decided.ts';

const address = (inner = ''): string =>
  `<primitive id="ip" class="ocf" provider="systole" type="vip">${inner}</primitive>`;
const duplicates = (owner: string): string => meta(owner, { 'allow-duplicates': 'true' });

/** Places the address, which prefers node a, given each node's link problem. */
function nodeOf(resources: string, problems: Readonly<Record<string, string>>, nodes = ['a', 'b']): string | undefined {
  return placed({
    nodes,
    resources,
    constraints: '<rsc_location id="l" rsc="ip" node="a" score="INFINITY"/>',
    // The builder splits at spaces, so the value's space is an XML character reference.
    attributes: Object.entries(problems).map(([node, kind]) => `${node} #link-problem-ip=${kind}&#32;eth1`),
  }).nodeOf('ip');
}

describe('a link problem', () => {
  test.for(['no-carrier', 'down', 'missing'])('overrides any preference: %s', (kind) => {
    expect(nodeOf(address(), { a: kind })).toBe('b');
  });

  test('does not stop the address if no other node could take it', () => {
    expect(nodeOf(address(), { a: 'no-carrier', b: 'down' })).toBe('a');
    expect(nodeOf(address(), { a: 'no-carrier' }, ['a', 'b?'])).toBe('a');
  });

  test('always applies if the interface is missing, or another partition may have the address', () => {
    expect(nodeOf(address(), { a: 'missing' }, ['a'])).toBeUndefined();
    expect(nodeOf(address(duplicates('ip')), { a: 'no-carrier' }, ['a'])).toBeUndefined();
  });
});

describe('allow-duplicates', () => {
  const group = `<group id="g">${duplicates('g')}${address()}${dummy('d')}</group>`;
  const withoutQuorum = (resources: string, policy = 'stop') =>
    decided({ resources, hasQuorum: false, options: { 'no-quorum-policy': policy } }).changes;
  const changes = (resources: string, nodes: readonly string[], running: readonly string[]) =>
    decidedAfter(
      (xml) => xml.replaceAll(/(<lrm_resource id="ip")[^>]*/gu, '$1 class="ocf" provider="systole" type="vip"'),
      { nodes, resources, running },
    ).changes;

  test.for(['stop', 'freeze'])('is inherited, and overrides no-quorum-policy=%s', (policy) => {
    expect(withoutQuorum(group, policy)).toEqual(['start d a', 'start ip a']);
  });

  test('of one member does not extend to its group', () => {
    expect(withoutQuorum(`<group id="g">${address(duplicates('ip'))}${dummy('d')}</group>`)).toEqual(['start ip a']);
  });

  test('stops only the surplus copy, as any address does', () => {
    expect(changes(dummy('d', duplicates('d')), ['a', 'b'], ['d@a', 'd@b'])).toEqual(['stop d b']);
    expect(changes(address(), ['a', 'b'], ['ip@a', 'ip@b'])).toEqual(['stop ip b']);
  });

  test('moves an address by adding it first, but no other resource', () => {
    expect(changes(address(duplicates('ip')), ['a?', 'b'], ['ip@a'])).toContain('migrate_from ip b');
    expect(changes(dummy('d', duplicates('d')), ['a?', 'b'], ['d@a'])).toEqual(['start d b', 'stop d a']);
  });

  test('does not add an address first if its parameters depend on the node', () => {
    const rule = '<rule id="r"><expression id="e" attribute="#uname" operation="eq" value="b"/></rule>';
    const nic = `<instance_attributes id="i">${rule}<nvpair id="n" name="nic" value="eth1"/></instance_attributes>`;
    expect(changes(address(duplicates('ip') + nic), ['a?', 'b'], ['ip@a'])).toEqual(['start ip b', 'stop ip a']);
  });
});

describe('after a split brain', () => {
  /** The resource prefers node a by 50, and has been running on a and b since these times. */
  function survivor(
    values: Readonly<Record<string, string | number>>,
    ...started: readonly number[]
  ): string | undefined {
    const times = [...started];
    return placed(
      {
        nodes: ['a', 'b'],
        resources: dummy('ip', meta('ip', values)),
        constraints: '<rsc_location id="l" rsc="ip" node="a" score="50"/>',
        running: ['ip@a', 'ip@b'],
      },
      (xml) => xml.replaceAll('call-id=', () => `last-rc-change="${times.shift()}" call-id=`),
    ).nodeOf('ip');
  }
  const sticky = { 'allow-duplicates': 'true', 'resource-stickiness': 100 };

  test('stickiness keeps the copy that has been running longer', () => {
    expect([survivor(sticky, 2000, 1000), survivor(sticky, 1000, 2000)]).toEqual(['b', 'a']);
  });

  test('the preference decides without stickiness, for copies of the same age, and without allow-duplicates', () => {
    expect(survivor({ 'allow-duplicates': 'true' }, 2000, 1000)).toBe('a');
    expect(survivor(sticky, 1000, 1000)).toBe('a');
    expect(survivor({ 'resource-stickiness': 100 }, 2000, 1000)).toBe('a');
  });
});
