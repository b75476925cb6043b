import { type AttributeSet, type Cib, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { sharesOptionReader } from '../src/contract/feature-set.ts';
import { replicatedOption } from '../src/contract/replicated-options.ts';

const set = (id: string, name: string, value: string, score = 0): AttributeSet => ({
  id,
  score,
  pairs: [{ name, value }],
});
const withOptions = (...options: AttributeSet[]): Cib => ({
  ...emptyCib,
  configuration: { ...emptyCib.configuration, options },
});

test.each([
  [
    'the bootstrap set',
    [set('cib-bootstrap-options', 'stonith-enabled', 'false'), set('b', 'stonith-enabled', 'true', 100)],
    true,
  ],
  ['equal scores', [set('a', 'fencing-enabled', 'true'), set('b', 'fencing-enabled', 'false')], true],
  ['an invalid value', [set('a', 'fencing-enabled', 'ture')], false],
])('with %s, messages are applied as older releases apply them until all members are upgraded', (_, sets, older) => {
  expect(replicatedOption(withOptions(...sets), 'fencing-enabled', sharesOptionReader - 1)).toBe(older);
  expect(replicatedOption(withOptions(...sets), 'fencing-enabled', sharesOptionReader)).toBe(!older);
});
