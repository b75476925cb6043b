import { expect, test } from 'vitest';
import { decided } from './support/decided.ts';

test.each([
  ['stonith-action', 'poweroff', 'off'],
  ['fencing-action', 'off', 'off'],
  ['fencing-action', 'reboot', 'reboot'],
])('%s=%s is executed as %s', (name, value, action) => {
  const { actions } = decided({
    options: { 'fencing-enabled': 'true', [name]: value },
    resources: '<primitive id="power" class="stonith" type="fence_test"/>',
    attributes: ['a terminate=true'],
  });
  expect(actions).toContain(`${action} a`);
});
