import { expect, test } from 'vitest';
import { knowsStatelessOnly } from '../src/contract/feature-set.ts';
import { Bus } from './bus.ts';

test.for([
  [knowsStatelessOnly, 0],
  [knowsStatelessOnly - 1, 1],
] as const)('a node without its watchdog device, beside feature set %i, leaves %i times', ([features, count]) => {
  const bus = new Bus();
  bus.add('alpha');
  bus.add('beta', undefined, { watchdogMs: 0, isWatchdogMissing: true });
  bus.features.set('alpha', features);
  bus.view(['alpha', 'beta']);
  expect(bus.reports('beta', 'node.leaving')).toHaveLength(count);
});
