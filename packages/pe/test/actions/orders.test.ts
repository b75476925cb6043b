import { describe, expect, test } from 'vitest';
import { dummy, meta } from '../support/cluster.ts';
import { decided } from '../support/decided.ts';

const both = dummy('db') + dummy('web');
const order = (attributes: string): string => `<rsc_order id="o" first="db" then="web" ${attributes}/>`;

describe('an ordering constraint', () => {
  test('is enforced when both resources start', () => {
    const { isBefore } = decided({ nodes: ['a'], resources: both, constraints: order('') });
    expect(isBefore('start db a', 'start web a')).toBe(true);
  });

  test('is enforced in reverse when both resources stop', () => {
    const { isBefore } = decided({
      nodes: ['a?', 'b'],
      resources: both,
      constraints: order(''),
      running: ['db@a', 'web@a'],
    });
    expect(isBefore('stop web a', 'stop db a')).toBe(true);
    expect(isBefore('start db b', 'start web b')).toBe(true);
  });

  test('restarts the second resource with the first', () => {
    const location = '<rsc_location id="l" rsc="db" node="b" score="INFINITY"/>';
    const { actions } = decided({
      nodes: ['a', 'b'],
      resources: both,
      constraints: order('') + location,
      running: ['db@a', 'web@a'],
    });
    expect(actions).toEqual(expect.arrayContaining(['stop web a', 'stop db a', 'start db b']));
    expect(actions.some((action) => action.startsWith('start web'))).toBe(true);
  });

  test('that is optional does not restart the second resource', () => {
    const constraints =
      order('kind="Optional"') +
      '<rsc_location id="l" rsc="db" node="b" score="INFINITY"/><rsc_location id="m" rsc="web" node="a" score="100"/>';
    const { actions } = decided({ nodes: ['a', 'b'], resources: both, constraints, running: ['db@a', 'web@a'] });
    expect(actions).not.toContain('stop web a');
    expect(actions).toContain('stop db a');
  });

  test('keeps the second resource stopped while the first cannot start', () => {
    const resources = dummy('db', meta('db', { 'target-role': 'Stopped' })) + dummy('web');
    const { actions } = decided({ nodes: ['a'], resources, constraints: order('') });
    expect(actions).toEqual(['monitor db a', 'monitor web a']);
  });

  test('with symmetrical=false does not delay the stop', () => {
    const { isBefore } = decided({
      nodes: ['a?', 'b'],
      resources: both,
      constraints: order('symmetrical="false"'),
      running: ['db@a', 'web@a'],
    });
    expect(isBefore('stop web a', 'stop db a')).toBe(false);
  });

  test('that forms a cycle with another is dropped, and the cycle is reported', () => {
    const constraints = `${order('')}<rsc_order id="p" first="web" then="db"/>`;
    const { messages, actions } = decided({ nodes: ['a'], resources: both, constraints });
    expect(actions).toEqual(expect.arrayContaining(['start db a', 'start web a']));
    expect(messages).toEqual([expect.stringMatching(/^ordering cycle: .*: db_start_0, web_start_0$/u)]);
  });

  test('in a cycle never lets a resource start before it has stopped', () => {
    const constraints = `${order('')}<rsc_order id="p" first="web" then="db"/>`;
    const { isBefore } = decided({ nodes: ['a?', 'b'], resources: both, constraints, running: ['db@a', 'web@a'] });
    expect([isBefore('stop db a', 'start db b'), isBefore('stop web a', 'start web b')]).toEqual([true, true]);
  });
});

describe('a group', () => {
  const group = `<group id="g">${dummy('ip') + dummy('web')}</group>`;

  test('starts its members in order and stops them in reverse order', () => {
    const { isBefore } = decided({ nodes: ['a?', 'b'], resources: group, running: ['ip@a', 'web@a'] });
    expect(isBefore('stop web a', 'stop ip a')).toBe(true);
    expect(isBefore('stop ip a', 'start ip b')).toBe(true);
    expect(isBefore('start ip b', 'start web b')).toBe(true);
  });

  test('starts inactive members without disturbing active ones', () => {
    expect(decided({ nodes: ['a'], resources: group, running: ['ip@a'] }).actions).toEqual([
      'monitor web a',
      'start web a',
    ]);
  });

  test('stops its later members first to restart an earlier member', () => {
    const { actions, isBefore } = decided({ nodes: ['a'], resources: group, running: ['web@a'] });
    expect(actions).toEqual(expect.arrayContaining(['stop web a', 'start ip a', 'start web a']));
    expect(isBefore('stop web a', 'start ip a')).toBe(true);
  });
});

test('a start waits for the stop that frees its capacity', () => {
  const cpu = (id: string): string =>
    `<utilization id="${id}-u"><nvpair id="${id}-c" name="cpu" value="4"/></utilization>`;
  const { isBefore } = decided({
    nodes: [`<node id="1" uname="a">${cpu('a')}</node>`],
    options: { 'placement-strategy': 'utilization' },
    resources: dummy('batch', cpu('batch')) + dummy('db', cpu('db') + meta('db', { priority: 1 })),
    running: ['batch@a'],
  });
  expect(isBefore('stop batch a', 'start db a')).toBe(true);
});
