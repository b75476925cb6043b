import { expect, test } from 'vitest';
import { featureSet, previousRelease } from '../src/contract/feature-set.ts';
import { nodeState } from '../src/status/node-state.ts';
import { Bus } from './bus.ts';

const [current, previous, old] = [featureSet, previousRelease.featureSet, previousRelease.featureSet - 1];

/** The last node joins a cluster of the others. */
function joined(releases: Readonly<Record<string, number>>): Bus {
  const bus = new Bus();
  const names = Object.keys(releases);
  for (const name of names) bus.add(name);
  bus.view(names);
  bus.view(names.slice(0, -1), { cause: 'left' });
  bus.add(names.at(-1) ?? '');
  for (const [name, features] of Object.entries(releases)) bus.features.set(name, features);
  bus.view(names);
  return bus;
}

const effects = (bus: Bus, name: string, type: string) => bus.node(name).effects.filter((one) => one.type === type);

test('the previous release joins, and becomes the DC', () => {
  const bus = joined({ alpha: current, beta: previous });
  expect(bus.node('alpha').controller.state).toMatchObject({ isAgreed: true, dc: 'beta', isLeaving: false });
  expect(bus.reports('alpha', 'node.outdated')).toEqual([]);
});

test('a majority of this release excludes an older node, and does not count it as lost', () => {
  const bus = joined({ alpha: current, beta: current, gamma: old });
  for (const name of ['alpha', 'beta'])
    expect(effects(bus, name, 'outdated')).toEqual([{ type: 'outdated', node: 'gamma', incarnation: 4 }]);
  expect(bus.node('gamma').controller.state.isAgreed).toBe(false);
  bus.view(['alpha', 'beta']);
  expect(bus.node('alpha').controller.state).toMatchObject({ isAgreed: true, quorum: 'held', isLeaving: false });
  expect(nodeState(bus.cib('alpha'), 'gamma')).toMatchObject({ expected: 'down' });
});

test('a majority ignores the CIB that the previous release sends to an older node', () => {
  const bus = joined({ alpha: previous, beta: current, gamma: current, delta: current, omega: old });
  bus.say('alpha', { type: 'state', replica: bus.node('alpha').controller.replica.state });
  bus.run();
  expect(bus.node('beta').controller.state.isAgreed).toBe(false);
  expect(effects(bus, 'beta', 'outdated')).toHaveLength(1);
});

test('one of two nodes keeps an older peer in the view without a CIB, so that it cannot fence', () => {
  const bus = joined({ alpha: current, beta: old });
  expect(effects(bus, 'alpha', 'outdated')).toEqual([]);
  expect(bus.node('beta').controller.state.isAgreed).toBe(false);
  expect(bus.node('alpha').controller.state).toMatchObject({
    isLeaving: false,
    quorum: 'uncertain',
    quorumReason: expect.stringContaining('until you install this release on beta'),
  });
  bus.view(['alpha']);
  expect(bus.node('alpha').controller.state).toMatchObject({ isAgreed: true, quorum: 'held' });
});

test.for([
  { alpha: old, beta: old, gamma: current },
  { alpha: previous, beta: old, gamma: current },
  { alpha: old, beta: current, gamma: current },
])('this release leaves the cluster %j cleanly, and names the release to install', (releases) => {
  const bus = joined(releases);
  bus.say('alpha', { type: 'state', replica: bus.node('alpha').controller.replica.state });
  bus.run();
  const reason = expect.stringContaining(`install ${previousRelease.version} on all nodes first`);
  expect(effects(bus, 'gamma', 'leave')).toEqual([{ type: 'leave', isClean: true, reason }]);
  expect(effects(bus, 'gamma', 'outdated')).toEqual([]);
});
