import { emptyCib, withQuorum } from '@systole/cib';
import { epoch } from '@systole/kernel';
import { expect, test } from 'vitest';
import { needsWarmUp, warmUpInput } from '../../../src/host/policy/warm-up.ts';
import { schedule } from '../../../../../test/support/engine.ts';

const withResources = (count: number) => ({
  ...emptyCib.configuration,
  resources: Array.from({ length: count }, (_, index) => ({
    kind: 'primitive' as const,
    id: `r${index}`,
    agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
    parameters: [],
    meta: [],
    utilization: [],
    operations: { list: [] },
  })),
});

test('the first configuration is warmed up, even an empty one', () => {
  expect(needsWarmUp(undefined, withResources(0))).toBe(true);
});

test('a small change of a large configuration needs no warm-up', () => {
  expect(needsWarmUp(withResources(1000), withResources(1000))).toBe(false);
  expect(needsWarmUp(withResources(1000), withResources(1001))).toBe(false);
});

test('a configuration that has grown or shrunk substantially is warmed up again', () => {
  expect(needsWarmUp(withResources(0), withResources(1))).toBe(true);
  expect(needsWarmUp(withResources(100), withResources(120))).toBe(true);
  expect(needsWarmUp(withResources(100), withResources(50))).toBe(true);
});

test('each round of a warm-up plans the loss of another node', () => {
  const nodes = ['n1', 'n2'].map((name) => ({ id: name, name, attributes: [], utilization: [] }));
  const online = { inCluster: 'true', controller: 'online', join: 'member', expected: 'member' };
  const states = nodes.map(({ id, name }) => ({ id, name, ...online, transientAttributes: [], history: [] }));
  const options = [{ id: 'options', pairs: [{ name: 'have-watchdog', value: 'true' }] }];
  const cib = withQuorum(
    {
      ...emptyCib,
      configuration: { ...withResources(1), nodes, options },
      status: { ...emptyCib.status, nodes: states },
    },
    true,
  );
  const fencedIn = (round: number): readonly unknown[] =>
    schedule(warmUpInput(cib, round), { now: epoch(Date.UTC(2026, 0, 1)) }).transition.actions.filter(
      ({ kind }) => kind === 'fence',
    );
  expect([0, 1, 2].map(fencedIn)).toMatchObject([[{ node: 'n1' }], [{ node: 'n2' }], [{ node: 'n1' }]]);
});
