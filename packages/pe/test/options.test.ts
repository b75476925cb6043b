import { type Cib, emptyCib, references } from '@systole/cib';
import { expect, test } from 'vitest';
import { readOptions } from '../src/config/options.ts';

const withOption = (name: string, value: string): Cib => ({
  ...emptyCib,
  configuration: { ...emptyCib.configuration, options: [{ id: 'o', pairs: [{ id: 'o-1', name, value }] }] },
});

test.each([
  ['stonith-action', 'poweroff', 'off'],
  ['fencing-action', 'off', 'off'],
  ['fencing-action', 'reboot', 'reboot'],
])('%s=%s is executed as %s', (name, value, action) => {
  expect(
    readOptions(withOption(name, value), { now: 0, references: references(emptyCib.configuration) }).fencingAction,
  ).toBe(action);
});
