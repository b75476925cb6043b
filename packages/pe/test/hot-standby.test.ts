import { healthName, nodeFacts, repeatedFailureName } from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { withMovedResource } from '@systole/language/edits/move';
import { applyTransition, inject } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { schedule } from './support/checked.ts';
import { execute, next, running } from './support/running.ts';
import { Scenario } from './support/scenario.ts';

const service = (score = '1000'): string => `
rsc_defaults self-healing=true
primitive app ocf:heartbeat:Dummy meta health-check=http://localhost/ op monitor interval=2s
clone web app meta hot-standby=true allow-duplicates=true
primitive ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true op monitor interval=10s
colocation ip-with-web ${score}: ip web
location home ip 50: n1
`;

const instanceOn = (cluster: Scenario, node: string): string =>
  cluster.decide().clusterState.primitives.find((one) => one.configId === 'app' && one.activeNodes[0]?.name === node)
    ?.id ?? '';

/** Where the next plan puts the address. */
function address(cluster: Scenario): string | undefined {
  const { clusterState, placement } = cluster.decide();
  return placement.places[clusterState.instanceById.get('ip')?.index ?? -1]?.node?.name;
}

const crash = (cluster: Scenario, ...nodes: readonly string[]): Scenario =>
  cluster.inject({ results: nodes.map((node) => `app_monitor_2000@${node}=7`) });

const check = (cluster: Scenario, node: string, health?: 'failing'): Scenario =>
  cluster.editRecords(node, 'app', ({ intervalMs }) =>
    intervalMs === 0
      ? {}
      : { exitCode: health ? 190 : 0, lastChange: cluster.now / 1000, other: health ? { [healthName]: health } : {} },
  );

/** The check on the node has begun to fail 6 s ago, and again just now. */
function flap(cluster: Scenario, node: string, health?: 'failing'): Scenario {
  const failures = `${cluster.now / 1000 - 6} ${cluster.now / 1000}`;
  return check(cluster, node, health).editRecords(node, 'app', ({ intervalMs, other }) =>
    intervalMs === 0 ? {} : { other: { ...other, [repeatedFailureName]: failures } },
  );
}

function findUnclaimed(cluster: Scenario, node: string): Scenario {
  const pairs = [{ id: 'free', name: `${nodeFacts.unclaimedAddress.name}ip`, value: 'unclaimed' }];
  return cluster.editNode(node, (state) => ({ ...state, transientAttributes: [{ id: 'own', pairs }] }));
}

const later = (cluster: Scenario, seconds: number): Scenario =>
  Object.assign(cluster, { now: cluster.now + seconds * 1000 });

describe.for(['1000', 'inf'])('an address that is colocated with score %s', (score) => {
  test('leaves a crashed instance without waiting for its restart', () => {
    const cluster = crash(running(service(score)), 'n1');
    const plan = next(cluster);
    const instance = instanceOn(cluster, 'n1');
    expect(plan.changes).toContain('migrate_from ip n2');
    expect(plan.changes).toContain(`start ${instance} n1`);
    expect(plan.isBefore(`stop ${instance} n1`, 'migrate_to ip n1')).toBe(false);
    expect(address(cluster.settle())).toBe('n2');
  });

  test.for(['location off web -inf: n1', 'node n1 attributes standby=on'])('leaves before the stop for: %s', (line) => {
    const cluster = running(service(score)).configure(line);
    expect(next(cluster).isBefore('migrate_from ip n2', `stop ${instanceOn(cluster, 'n1')} n1`)).toBe(true);
  });

  test('does not go to an instance that is still starting, even if it is moved there', () => {
    const cluster = crash(running(service(score)), 'n2');
    const instance = instanceOn(cluster, 'n2');
    execute(cluster, `stop ${instance} n2`);
    cluster.begin(cluster.nextActions().find(({ operation }) => operation === 'start') ?? expect.unreachable());
    expect(address(cluster.configure('location cli-prefer-ip ip inf: n2'))).toBe('n1');
    expect(address(crash(cluster, 'n1'))).toBe('n3');
  });

  test('leaves a failing check only when the other nodes have been checked too', () => {
    const cluster = check(running(service(score)), 'n1', 'failing');
    expect(address(cluster)).toBe('n1');
    expect(cluster.decide().recheck?.at).toBe(cluster.now / 1000 + 4);
    expect(address(later(cluster, 4))).toBe('n2');
  });

  test('stays while the check fails everywhere, and when it recovers on one node after another', () => {
    const cluster = running(service(score));
    for (const node of ['n1', 'n2', 'n3']) expect(address(later(check(cluster, node, 'failing'), 1))).toBe('n1');
    later(cluster, 5);
    for (const node of ['n3', 'n2', 'n1']) expect(address(later(check(cluster, node), 1))).toBe('n1');
  });

  test('leaves a flapping check for a node that kept passing, and returns only after it has calmed down', () => {
    const cluster = later(running(service(score)), 10);
    const failedAt = flap(cluster, 'n1', 'failing').now / 1000;
    expect(address(cluster)).toBe('n2');
    flap(cluster, 'n1').settle();
    expect(address(cluster.configure('location back ip 5000: n1'))).toBe('n2');
    expect(cluster.decide().recheck?.at).toBe(failedAt + 120);
    expect(address(later(cluster, 120))).toBe('n1');
  });

  test('stays on a flapping node if the check has failed on the other nodes too', () => {
    const cluster = later(running(service(score)), 10);
    flap(check(cluster, 'n2'), 'n3');
    expect(address(flap(cluster, 'n1', 'failing'))).toBe('n1');
  });

  test('does not go to an instance that a probe has only found', () => {
    const cluster = running(service(score));
    cluster.erase('n2', 'app').inject({ results: ['app_monitor_0@n2=0'] });
    expect(address(crash(cluster, 'n1'))).toBe('n3');
  });

  test('waits for a passed check while a lost node may be serving', () => {
    const cluster = running(service(score));
    for (const node of ['n2', 'n3']) check(cluster, node, 'failing');
    expect(address(cluster.inject({ nodesFailed: ['n1'] }))).toBeUndefined();
    expect(address(check(cluster, 'n3'))).toBe('n3');
  });

  test('goes to a failing instance whose node finds it unclaimed, unless another one passes', () => {
    const cluster = running(service(score));
    for (const node of ['n2', 'n3']) check(cluster, node, 'failing');
    expect(address(findUnclaimed(cluster.inject({ nodesFailed: ['n1'] }), 'n2'))).toBe('n2');
    expect(address(check(cluster, 'n3'))).toBe('n3');
  });

  test('does not wait for a restart if it is unclaimed, but prefers an instance that is running', () => {
    const cluster = crash(check(running(service(score)), 'n3', 'failing'), 'n2').inject({ nodesFailed: ['n1'] });
    expect(address(cluster)).toBeUndefined();
    const plan = next(findUnclaimed(cluster, 'n2'));
    expect(plan.changes).toContain('start ip n2');
    expect(plan.isBefore(`start ${instanceOn(cluster, 'n2')} n2`, 'start ip n2')).toBe(false);
    expect(address(findUnclaimed(cluster, 'n3'))).toBe('n3');
    expect(address(cluster.configure('location off web rule -inf: #uname ne n1'))).toBeUndefined();
  });

  test('stays while all instances restart, or while their state is unknown', () => {
    expect(address(crash(running(service(score)), 'n1', 'n2', 'n3'))).toBe('n1');
    expect(address(running(service(score)).erase('n1', 'app'))).toBe('n1');
  });

  test('does not take an instance down where it cannot run itself', () => {
    const { changes } = next(running(service(score)).configure('location off ip -inf: n2'));
    expect(changes).toEqual([]);
  });
});

test('only an advisory colocation keeps the address without any instance', () => {
  const stopped = (score: string) =>
    address(running(service(score)).configure('location off web rule -inf: defined #uname'));
  expect([stopped('1000'), stopped('inf')]).toEqual(['n1', undefined]);
});

test.for([
  ['asking', 'n1'],
  ['served 02:00:00:00:00:01', 'n2'],
] as const)('a holder that reports "%s" leaves the address on %s', ([hold, node]) => {
  const attributes = [{ id: 'holds', pairs: [{ id: 'hold', name: `${nodeFacts.addressHold.name}ip`, value: hold }] }];
  const cluster = running(service()).editNode('n1', (state) => ({ ...state, transientAttributes: attributes }));
  expect(address(cluster)).toBe(node);
});

test('a lost node is neither fenced nor waited for before the address starts', () => {
  const plan = next(running(service()).inject({ nodesFailed: ['n1'] }));
  expect(plan.isBefore('reboot n1', 'start ip n2')).toBe(false);
});

test('without a fence device, only the stateless resources are managed', () => {
  const cluster = new Scenario(
    { schedule, applyTransition, inject },
    ['n1', 'n2', 'n3'],
    `${service()}primitive db ocf:heartbeat:Dummy`,
  ).settle();
  const active = cluster.decide().clusterState.primitives.filter(({ copies }) => copies.length > 0);
  expect(active.map(({ configId }) => configId).toSorted()).toEqual(['app', 'app', 'app', 'ip']);
  expect(next(cluster.inject({ nodesFailed: ['n1'] })).changes).toEqual(['start ip n2']);
});

test('a move of the clone applies to its address', () => {
  const moved = (more = '') => withMovedResource(new Draft(configured(`node n1\n${service()}${more}`)), ['web', 'n1']);
  expect(moved()).toEqual(['ip', 'n1']);
  expect(() => moved('primitive ip2 ocf:systole:vip params ip=10.0.0.101\ncolocation c 1000: ip2 web')).toThrow(
    'move one of its addresses: ip, ip2',
  );
});
