import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { needsWarmUp } from '../../../src/host/policy/warm-up.ts';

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
