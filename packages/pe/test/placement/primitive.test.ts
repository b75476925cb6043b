import { scoreRows } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { dummy, meta, noon, placed } from '../support/cluster.ts';
import { decided } from '../support/decided.ts';

describe('a resource is placed', () => {
  test('on the node with the highest score', () => {
    const { nodeOf } = placed({
      resources: dummy('web'),
      constraints: '<rsc_location id="l" rsc="web" node="c" score="5"/>',
    });
    expect(nodeOf('web')).toBe('c');
  });

  test('on the node with fewer resources if scores tie, then by node name', () => {
    const { nodeOf } = placed({ resources: ['w', 'x', 'y', 'z'].map((id) => dummy(id)).join('') });
    expect(['w', 'x', 'y', 'z'].map(nodeOf)).toEqual(['a', 'b', 'c', 'a']);
  });

  test('on its current node if that ties for the best score and the score is positive', () => {
    const parts = { resources: dummy('web'), running: ['web@c'] };
    const sticky = placed({ ...parts, resources: dummy('web', meta('web', { 'resource-stickiness': 1 })) });
    expect(sticky.nodeOf('web')).toBe('c');
    expect(sticky.scoreOf('web', 'c')).toBe(1);
    // With the same number of resources on each node, it stays even without stickiness.
    expect(placed(parts).nodeOf('web')).toBe('c');
  });

  test('on another node if a constraint outweighs its stickiness', () => {
    const { nodeOf } = placed({
      resources: dummy('web', meta('web', { 'resource-stickiness': 10 })),
      constraints: '<rsc_location id="l" rsc="web" node="a" score="11"/>',
      running: ['web@c'],
    });
    expect(nodeOf('web')).toBe('a');
  });

  test('never on a node that is offline or in standby, whatever its score', () => {
    const constraints =
      '<rsc_location id="l" rsc="web" node="a" score="INFINITY"/><rsc_location id="m" rsc="web" node="b" score="INFINITY"/>';
    const { nodeOf } = placed({ nodes: ['a!', 'b?', 'c'], resources: dummy('web'), constraints });
    expect(nodeOf('web')).toBe('c');
  });

  test('nowhere if it is banned everywhere', () => {
    const ban = (node: string): string => `<rsc_location id="l${node}" rsc="web" node="${node}" score="-INFINITY"/>`;
    const { nodeOf, placeOf } = placed({ resources: dummy('web'), constraints: ['a', 'b', 'c'].map(ban).join('') });
    expect(nodeOf('web')).toBeUndefined();
    expect(placeOf('web').nextRole).toBe('Stopped');
  });

  test('in an opt-in cluster only where a constraint allows it', () => {
    const { nodeOf, decision } = placed({
      options: { 'symmetric-cluster': 'false' },
      resources: dummy('web') + dummy('db'),
      constraints: '<rsc_location id="l" rsc="web" node="b" score="0"/>',
    });
    expect([nodeOf('web'), nodeOf('db')]).toEqual(['b', undefined]);
    expect(scoreRows(decision).map(({ rsc, node }) => `${rsc} ${node}`)).toEqual(['web b']);
  });
});

describe('a resource that', () => {
  test('has reached its migration threshold leaves the node', () => {
    const { nodeOf } = placed({
      resources: dummy('web', meta('web', { 'migration-threshold': 2, 'resource-stickiness': 100 })),
      running: ['web@a'],
      attributes: ['a fail-count-web#monitor_10000=2'],
    });
    expect(nodeOf('web')).toBe('b');
  });

  test('is unmanaged stays on its node, even an unavailable one', () => {
    const { nodeOf } = placed({
      nodes: ['a?', 'b'],
      resources: dummy('web', meta('web', { 'is-managed': 'false' })),
      running: ['web@a'],
    });
    expect(nodeOf('web')).toBe('a');
  });

  test('has target-role=Stopped is banned everywhere', () => {
    const { nodeOf, scoreOf } = placed({
      resources: dummy('web', meta('web', { 'target-role': 'Stopped' })),
      running: ['web@a'],
    });
    expect([nodeOf('web'), scoreOf('web', 'a')]).toEqual([undefined, -1_000_000]);
  });

  test('has a higher priority is placed first', () => {
    const { nodeOf } = placed({ resources: dummy('low') + dummy('high', meta('high', { priority: 5 })) });
    expect(['high', 'low'].map(nodeOf)).toEqual(['a', 'b']);
  });

  test('cannot be recovered safely is left unmanaged: fencing is enabled but there is no device', () => {
    const parts = { nodes: ['a', 'b?'], resources: dummy('web') + dummy('db'), running: ['web@b'] };
    expect(decided({ ...parts, options: { 'fencing-enabled': 'true' } }).changes).toEqual([]);
  });
});

describe('without quorum and with no-quorum-policy=freeze', () => {
  const cib = { hasQuorum: false, options: { 'no-quorum-policy': 'freeze' }, running: ['web@b'] };
  const prefersC = '<rsc_location id="l" rsc="web" node="c" score="INFINITY"/>';

  test('an active resource stays on its node, whatever it prefers', () => {
    const parts = { ...cib, resources: dummy('web'), constraints: prefersC };
    expect(placed(parts).nodeOf('web')).toBe('b');
    expect(placed({ ...parts, hasQuorum: true }).nodeOf('web')).toBe('c');
  });

  test('a resource that cannot stay is not placed elsewhere', () => {
    const constraints = '<rsc_location id="l" rsc="web" node="b" score="-INFINITY"/>';
    expect(placed({ ...cib, resources: dummy('web'), constraints }).nodeOf('web')).toBeUndefined();
  });

  test('a resource with requires=nothing can move', () => {
    const resources = dummy('web', meta('web', { requires: 'nothing' }));
    expect(placed({ ...cib, resources, constraints: prefersC }).nodeOf('web')).toBe('c');
  });
});

describe('a ticket', () => {
  const resources = dummy('web', meta('web', { 'resource-stickiness': 5 }));

  test('that is not granted keeps its resources from running', () => {
    const constraints = '<rsc_ticket id="t" rsc="web" ticket="site"/>';
    expect(placed({ resources, constraints }).nodeOf('web')).toBeUndefined();
    const tickets = '<ticket_state id="site" granted="true"/>';
    expect(placed({ resources, constraints, tickets }).nodeOf('web')).toBe('a');
  });

  test('lost with loss-policy=freeze blocks its resources on their current nodes', () => {
    const constraints = '<rsc_ticket id="t" rsc="web" ticket="site" loss-policy="freeze"/>';
    expect(decided({ nodes: ['a', 'c?'], resources, constraints, running: ['web@c'] }).changes).toEqual([]);
  });

  test('lost with loss-policy=fence fences the nodes of its resources', () => {
    const { changes } = decided({
      options: { 'fencing-enabled': 'true' },
      resources: `${resources}<primitive id="fence" class="stonith" type="fence_x"/>`,
      constraints: '<rsc_ticket id="t" rsc="web" ticket="site" loss-policy="fence"/>',
      running: ['web@c'],
    });
    expect(changes).toEqual(['reboot c', 'start fence a']);
  });
});

describe('a shutdown lock', () => {
  const parts = {
    options: { 'shutdown-lock': 'true' },
    resources: dummy('web'),
    running: ['web@b'],
    attributes: ['b shutdown=1700000000'],
  };

  test('makes a resource wait for its node instead of moving', () => {
    const { changes, find } = decided(parts);
    expect(changes).toEqual(['shutdown b', 'stop web b']);
    expect(find('stop web b').shutdownLock).toBe(1_700_000_000);
  });

  test('expires if a limit is set', () => {
    const limited = placed({
      ...parts,
      attributes: [`b shutdown=${noon / 1000}`],
      options: { ...parts.options, 'shutdown-lock-limit': '2min' },
    });
    expect(limited.decision.recheck?.at).toBe(noon / 1000 + 121);
  });
});

test('a rule that matches every node does not enable probes inside bundles', () => {
  const bundle = `<bundle id="b"><docker image="i" replicas="1"/><network control-port="3121"/>${dummy('inner')}</bundle>`;
  const { actions } = decided({
    running: ['b-docker-0@a'],
    nodes: ['a'],
    resources: bundle + dummy('web'),
    constraints:
      '<rsc_location id="l" rsc="web"><rule id="r" score="10"><date_expression id="d" operation="gt" start="2020-01-01"/></rule></rsc_location>',
  });
  expect(actions.filter((action) => action.startsWith('monitor web'))).toEqual(['monitor web a']);
});
