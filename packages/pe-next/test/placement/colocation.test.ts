import { describe, expect, test } from 'vitest';
import { dummy, meta, placed } from '../support/cluster.ts';

const with_ = (dependent: string, primary: string, score: string, more = ''): string =>
  `<rsc_colocation id="k-${dependent}-${primary}-${score}" rsc="${dependent}" with-rsc="${primary}" score="${score}" ${more}/>`;
const at = (rsc: string, node: string, score: string, more = ''): string =>
  `<rsc_location id="l-${rsc}-${node}" rsc="${rsc}" node="${node}" score="${score}" ${more}/>`;
const three = dummy('web') + dummy('db') + dummy('log');

describe('a dependent', () => {
  test('is placed with its primary, even if it is configured first', () => {
    const { nodeOf } = placed({ resources: three, constraints: with_('web', 'db', 'INFINITY') + at('db', 'c', '5') });
    expect([nodeOf('web'), nodeOf('db')]).toEqual(['c', 'c']);
  });

  test('with a mandatory colocation is not placed if its primary is not', () => {
    const stopped = dummy('web') + dummy('db', meta('db', { 'target-role': 'Stopped' }));
    expect(placed({ resources: stopped, constraints: with_('web', 'db', 'INFINITY') }).nodeOf('web')).toBeUndefined();
    expect(placed({ resources: stopped, constraints: with_('web', 'db', '1000') }).nodeOf('web')).toBe('a');
  });

  test('with a mandatory anti-colocation takes another node, or none', () => {
    const constraints = with_('web', 'db', '-INFINITY');
    const { nodeOf } = placed({ resources: three, constraints });
    expect(nodeOf('web')).not.toBe(nodeOf('db'));
    expect(placed({ nodes: ['a'], resources: three, constraints }).nodeOf('web')).toBeUndefined();
  });

  test("with an optional anti-colocation shares its primary's node if there is no other", () => {
    const parts = { nodes: ['a'], resources: three, constraints: with_('web', 'db', '-100') };
    expect(placed(parts).nodeOf('web')).toBe('a');
  });

  test("obeys both its group's colocations and its own", () => {
    // Here Pacemaker 3.0.2 counts the group's first colocation twice and omits the second.
    const resources = `<group id="g">${dummy('g1')}</group>${dummy('x')}${dummy('y')}${dummy('z')}`;
    const constraints =
      with_('g1', 'x', '10') +
      with_('g', 'y', '-10') +
      with_('g', 'z', '-INFINITY') +
      at('x', 'a', '5') +
      at('z', 'a', '5');
    const { nodeOf } = placed({ nodes: ['a', 'b'], resources, constraints });
    expect([nodeOf('z'), nodeOf('g1')]).toEqual(['a', 'b']);
  });
});

describe('a primary', () => {
  test('prefers nodes where its dependents can run', () => {
    const { nodeOf, scoreOf } = placed({
      resources: three,
      constraints: with_('web', 'db', 'INFINITY') + at('web', 'b', '20'),
    });
    expect([scoreOf('db', 'b'), nodeOf('db'), nodeOf('web')]).toEqual([20, 'b', 'b']);
  });

  test('is influenced less by more distant dependents, but never by a score of 0', () => {
    const { scoreOf } = placed({
      resources: dummy('p') + dummy('q') + dummy('r'),
      constraints: with_('q', 'p', '500000') + with_('r', 'q', '500000') + at('q', 'a', '100') + at('r', 'b', '2'),
    });
    // Half of q's 100, and a quarter of r's 2, which rounds to 1 rather than 0.
    expect([scoreOf('p', 'a'), scoreOf('p', 'b'), scoreOf('p', 'c')]).toEqual([50, 1, 0]);
  });

  test('that is active is not moved by a dependent without influence', () => {
    const constraints = with_('web', 'db', 'INFINITY', 'influence="false"') + at('web', 'b', '20');
    expect(placed({ resources: three, constraints, running: ['db@a'] }).scoreOf('db', 'b')).toBe(0);
    expect(placed({ resources: three, constraints }).scoreOf('db', 'b')).toBe(20);
  });

  test('is not attracted to the nodes that an anti-colocated dependent avoids', () => {
    const { scoreOf } = placed({
      resources: three,
      constraints: with_('web', 'db', '-INFINITY') + at('web', 'b', '-500'),
    });
    expect(scoreOf('db', 'b')).toBe(0);
  });
});

test('nodes with the same value of node-attribute count as one location', () => {
  const node = (name: string, site: string): string =>
    `<node id="${name}" uname="${name}"><instance_attributes id="${name}-i"><nvpair id="${name}-site" name="site" value="${site}"/></instance_attributes></node>`;
  const { nodeOf } = placed({
    nodes: [node('a', 'east'), node('b', 'west'), node('c', 'West')],
    resources: three,
    constraints: with_('web', 'db', 'INFINITY', 'node-attribute="site"') + at('db', 'b', '10') + at('web', 'c', '5'),
  });
  expect([nodeOf('db'), nodeOf('web')]).toEqual(['b', 'c']);
});

test('resources in a colocation cycle are still placed', () => {
  const { nodeOf } = placed({
    resources: three,
    constraints: with_('web', 'db', 'INFINITY') + with_('db', 'log', 'INFINITY') + with_('log', 'web', 'INFINITY'),
  });
  expect(new Set(['web', 'db', 'log'].map(nodeOf))).toEqual(new Set(['a']));
});

describe('a group', () => {
  const group = `<group id="g">${dummy('g1')}${dummy('g2')}${dummy('g3')}</group>`;

  test('runs on one node, and its location score counts once', () => {
    const { nodeOf, scoreOf } = placed({ resources: group, constraints: at('g', 'b', '7') });
    expect(['g1', 'g2', 'g3'].map(nodeOf)).toEqual(['b', 'b', 'b']);
    expect(scoreOf('g1', 'b')).toBe(7);
  });

  test('has the combined stickiness of its members', () => {
    const sticky = `<group id="g">${meta('g', { 'resource-stickiness': 10 })}${dummy('g1')}${dummy('g2')}</group>`;
    const { scoreOf } = placed({ resources: sticky, running: ['g1@c', 'g2@c'] });
    expect(scoreOf('g1', 'c')).toBe(20);
  });

  test('does not place the members after one that has no node', () => {
    const ban = ['a', 'b', 'c'].map((node) => at('g2', node, '-INFINITY')).join('');
    const { nodeOf } = placed({ resources: group, constraints: ban });
    expect(['g1', 'g2', 'g3'].map(nodeOf)).toEqual(['a', undefined, undefined]);
  });
});
