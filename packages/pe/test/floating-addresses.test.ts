import { describe, expect, test } from 'vitest';
import { readConstraints } from '../src/constraints/read-constraints.ts';
import { assign } from '../src/placement/assign.ts';
import { clusterStateOf, dummy, meta, placed } from './support/cluster.ts';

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
  const settingsOf = (resources: string) =>
    Object.fromEntries(
      clusterStateOf({ resources, options: { 'no-quorum-policy': 'stop' } }).instances.map((one) => [
        one.id,
        [one.needsQuorum, one.multipleActive, one.allowsMigration],
      ]),
    );

  test('is inherited, and only an address is moved by adding it first', () => {
    expect(settingsOf(`<group id="g">${duplicates('g')}${address()}${dummy('d')}</group>`)).toEqual({
      g: [false, 'stop_unexpected', false],
      ip: [false, 'stop_unexpected', true],
      d: [false, 'stop_unexpected', false],
    });
  });

  test('does not add an address first if its parameters depend on the node', () => {
    const rule = '<rule id="r"><expression id="e" attribute="#uname" operation="eq" value="a"/></rule>';
    const nic = `<instance_attributes id="i">${rule}<nvpair id="n" name="nic" value="eth1"/></instance_attributes>`;
    expect(settingsOf(address(duplicates('ip') + nic))).toEqual({ ip: [false, 'stop_unexpected', false] });
  });

  test('of one member does not extend to its group', () => {
    expect(settingsOf(`<group id="g">${address(duplicates('ip'))}${dummy('d')}</group>`)).toMatchObject({
      g: [true, 'stop_start', false],
      d: [true, 'stop_start', false],
    });
  });
});

describe('after a split brain', () => {
  /** The resource prefers node a by 50, and has been running on a and b since these times. */
  function survivor(
    values: Readonly<Record<string, string | number>>,
    ...started: readonly number[]
  ): string | undefined {
    const times = [...started];
    const state = clusterStateOf(
      {
        nodes: ['a', 'b'],
        resources: dummy('ip', meta('ip', values)),
        constraints: '<rsc_location id="l" rsc="ip" node="a" score="50"/>',
        running: ['ip@a', 'ip@b'],
      },
      (xml) => xml.replaceAll('call-id=', () => `last-rc-change="${times.shift()}" call-id=`),
    );
    return assign(state, readConstraints(state), {}).places[0]?.node?.name;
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
