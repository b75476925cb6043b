import { expect, test } from 'vitest';
import { emptyCib, factOf, withClusterFacts } from '../src/index.ts';

test.for([
  ['fencing-watchdog-timeout', '25s', 'true'],
  ['stonith-watchdog-timeout', '010', 'true'],
  ['fencing-watchdog-timeout', '0', undefined],
  ['no-quorum-policy', 'stop', undefined],
])('%s=%s sets have-watchdog for the policy engine: %s', ([name = '', value = '', expected]) => {
  const options = [{ id: 'o', pairs: [{ id: 'o-1', name, value }] }];
  const cib = withClusterFacts({ ...emptyCib, configuration: { ...emptyCib.configuration, options } });
  expect(factOf(cib.configuration, 'have-watchdog')).toBe(expected);
});
