import { expect, test } from 'vitest';
import { localUser, parseAccounts } from '../../src/system/accounts.ts';

test('reads users and groups, and skips blank lines, comments and NIS entries', () => {
  expect(
    parseAccounts('# local\nshop:x:900:901:The shop:/srv/shop:/bin/sh\n\n+::::::\nstaff:x:50:ann,bo\n'),
  ).toMatchObject([
    { name: 'shop', id: 900, gid: 901, home: '/srv/shop' },
    { name: 'staff', id: 50 },
  ]);
});

test('finds a user only by the full name', () => {
  expect(localUser('root')?.id).toBe(0);
  expect(localUser('roo')).toBeUndefined();
});
