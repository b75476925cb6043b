import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import { DirectoryAccess } from '../../../src/host/readiness/directory-access.ts';

/** /srv has these permissions, and all other directories are open. */
function machine(mode: number, uid = 0) {
  const state = { mode, isDenied: true, attempts: 0 };
  const access = new DirectoryAccess({
    localUser: (name) => (name === 'shop' ? { id: 900, gid: 900 } : undefined),
    permissionsOf: (path) => Promise.resolve({ mode: path === '/srv' ? state.mode : 0o755, uid, gid: 0 }),
    isDenied: () => {
      state.attempts += 1;
      return Promise.resolve(state.isDenied);
    },
  });
  return { state, isDeniedAt: (now: number, user = 'shop') => access.isDenied(user, '/srv/shop', now) };
}

test.for([
  ['that everyone may enter', 0o755, 0, 'shop'],
  ['that the user owns', 0o700, 900, 'shop'],
  ['of a user who is not in /etc/passwd', 0o700, 0, 'remote'],
] as const)('no process is started for a directory %s', async ([, mode, uid, user]) => {
  const { state, isDeniedAt } = machine(mode, uid);
  expect([await isDeniedAt(0, user), state.attempts]).toEqual([false, 0]);
});

test('a restricted parent is tried as the user, once a minute', async () => {
  const { state, isDeniedAt } = machine(0o750);
  expect(await isDeniedAt(0)).toBe(true);
  state.isDenied = false;
  expect([await isDeniedAt(59_000), await isDeniedAt(60_000), state.attempts]).toEqual([true, false, 2]);
});

test('changed permissions are tried immediately', async () => {
  const { state, isDeniedAt } = machine(0o700);
  expect(await isDeniedAt(0)).toBe(true);
  Object.assign(state, { mode: 0o750, isDenied: false });
  expect(await isDeniedAt(1)).toBe(false);
});

test.for([
  [0o750, true],
  [0o705, false],
] as const)('mode %i is tried as a real user', skipIf(needs('root', 'setpriv').unmet), async ([mode, isDenied]) => {
  const directory = mkdtempSync('/tmp/systole-access-');
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, mode);
  expect(await new DirectoryAccess().isDenied('nobody', directory, 0)).toBe(isDenied);
});
