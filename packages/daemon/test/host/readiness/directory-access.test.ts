import { expect, test } from 'vitest';
import { DirectoryAccess } from '../../../src/host/readiness/directory-access.ts';

/** /srv has these permissions, and all other directories are open. */
function machine(mode: number, uid = 0) {
  const state = { mode, isDenied: true, attempts: 0 };
  const access = new DirectoryAccess({
    readPasswd: () => Promise.resolve('shop:x:900:900::/:/bin/sh'),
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
