import { expect, test } from 'vitest';
import { read } from '../../../../test/support/repository.ts';
import { launchCommand } from '../../src/host/runtime/settings.ts';

test('the daemon starts with the documented settings', () => {
  expect(read('packages/daemon/bin/systoled.js').split('\n')[0]).toBe(`#!/usr/bin/env -S ${launchCommand.join(' ')}`);
});
