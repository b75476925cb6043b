import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { readHistory, remember } from '../../src/prompt/history-file.ts';
import { describeFailure } from '../../src/shell/failure.ts';
import { defaultSettings, readSettings, writeSettings } from '../../src/shell/settings.ts';

// Root can read any directory, but nobody can enter a device.
beforeEach(() => {
  vi.stubEnv('XDG_CONFIG_HOME', '/dev/null/config');
  vi.stubEnv('XDG_STATE_HOME', '/dev/null/state');
});
afterEach(() => vi.unstubAllEnvs());

test('the shell works with default settings and no history if it cannot use the home directory', () => {
  expect(readSettings()).toEqual(defaultSettings);
  remember('status');
  expect(readHistory()).toEqual([]);
});

test('a setting that cannot be saved there is an error that names the path, and no internal error', async () => {
  const failure = await Promise.resolve(defaultSettings).then(writeSettings).catch(describeFailure);
  expect(failure).toMatchObject({
    status: 1,
    message: expect.stringContaining('cannot use /dev/null/config') as string,
  });
});
