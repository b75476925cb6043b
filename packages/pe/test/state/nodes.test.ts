/** How node states are read from the status section. */
import { describe, expect, test } from 'vitest';
import { clusterStateOf, dummy, meta } from '../support/cluster.ts';
import { type Parts, clusterStateWith } from '../support/history.ts';

const alpha = (state: string, more: Parts = {}) => {
  const node = clusterStateWith({ ...more, states: { alpha: state } }).nodeByName.get('alpha');
  if (node === undefined) throw new Error('no alpha');
  return node;
};

describe('a member', () => {
  test('that has joined is online', () => {
    expect(alpha('in_ccm="true" crmd="online" join="member" expected="member"')).toMatchObject({
      isOnline: true,
      isUnclean: false,
    });
  });

  test('that left cleanly is offline and is not fenced', () => {
    expect(alpha('in_ccm="false" crmd="offline" join="down" expected="down"')).toMatchObject({
      isOnline: false,
      isUnclean: false,
    });
  });

  test('that is expected to be up but is not is unclean', () => {
    expect(alpha('in_ccm="false" crmd="offline" join="down" expected="member"').isUnclean).toBe(true);
  });

  test('that is lost is only offline if fencing is disabled', () => {
    const node = alpha('in_ccm="false" crmd="offline" join="down" expected="member"', {
      options: { 'stonith-enabled': 'false' },
    });
    expect(node).toMatchObject({ isOnline: false, isUnclean: false });
  });

  test('whose controller has not joined yet is pending', () => {
    expect(alpha('in_ccm="true" crmd="offline" join="down" expected="down"')).toMatchObject({
      isPending: true,
      isUnclean: false,
    });
  });

  test('that is pending for longer than node-pending-timeout is fenced', () => {
    const state = 'in_ccm="1782900000" crmd="0" join="down" expected="down"';
    expect(alpha(state, { options: { 'node-pending-timeout': '10min' } }).isUnclean).toBe(true);
    expect(alpha(state, { options: { 'node-pending-timeout': '10h' } }).isUnclean).toBe(false);
  });

  test('that was never seen is unclean, unless startup-fencing is off', () => {
    const nodes = '<node id="1" uname="alpha"/><node id="2" uname="beta"/><node id="3" uname="gamma"/>';
    expect(clusterStateWith({ nodes }).nodeByName.get('gamma')?.isUnclean).toBe(true);
    const blind = clusterStateWith({ nodes, options: { 'startup-fencing': 'false' } });
    expect(blind.nodeByName.get('gamma')?.isUnclean).toBe(false);
  });
});

test('a primitive with remote-node creates a guest node with an implicit connection', () => {
  const resources = dummy('vm', meta('vm', { 'remote-node': 'guest1' }));
  const clusterState = clusterStateWith({ resources });
  expect(clusterState.nodeByName.get('guest1')).toMatchObject({ kind: 'guest', isOnline: false });
  expect(clusterState.instanceById.get('guest1')).toMatchObject({ isConnection: true, launcher: { id: 'vm' } });
});

test('node health yields a score and a colour', () => {
  const attributes = { alpha: { '#health-disk': 'red' }, beta: { '#health-disk': 'yellow' } };
  const options = { 'node-health-strategy': 'migrate-on-red' };
  const { nodeByName } = clusterStateWith({ attributes, options });
  expect(nodeByName.get('alpha')).toMatchObject({ health: 'red', healthScore: -1_000_000 });
  expect(nodeByName.get('beta')).toMatchObject({ health: 'yellow', healthScore: 0 });
});

test('nodes are sorted by name, case-insensitively and with numbers compared numerically', () => {
  expect(
    clusterStateOf({ nodes: ['node10', 'Node9', 'node1', 'alpha'], resources: '' }).nodes.map(({ name }) => name),
  ).toEqual(['alpha', 'node1', 'Node9', 'node10']);
});
