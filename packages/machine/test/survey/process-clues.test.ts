import { parseAccounts } from '@systole/linux/system/accounts';
import { expect, test } from 'vitest';
import { cluesOfUsers, writableShares } from '../../src/survey/process-clues.ts';

const passwd = `root:x:0:0:root:/root:/bin/bash
bind:x:101:101::/var/cache/bind:/usr/sbin/nologin
Debian-exim:x:102:102::/var/spool/exim4:/usr/sbin/nologin
other:x:103:103::/var/lib/other:/bin/sh
`;

test("the users of a service's processes point to their directories, except for root", () => {
  const { likely, homes } = cluesOfUsers(new Set([0, 101, 102]), parseAccounts(passwd));
  expect(likely).toEqual(expect.arrayContaining(['/var/lib/bind', '/var/spool/bind', '/var/spool/exim4']));
  expect(likely.join()).not.toMatch(/root|other/);
  expect(homes).toEqual([{ path: '/var/cache/bind', uid: 101 }]);
});

test.for([
  ['[files]\n\tpath = /srv/my share\n\tread only = No', ['/srv/my share']],
  ['[files]\n\tpath = /srv/share\n\twrite list = @staff', ['/srv/share']],
  ['[global]\n\tread only = No\n\n[a]\n\tpath = /srv/a\n\n[b]\n\tpath = /srv/b\n\tread only = Yes', ['/srv/a']],
  ['[profiles]\n\tpath = /srv/profiles/user-%U/files\n\tread only = No', ['/srv/profiles']],
  ['[homes]\n\tread only = No', ['/home']],
  ['[iso]\n\tpath = /srv/iso', []],
  ['[printers]\n\tpath = /var/spool/samba\n\tprintable = Yes\n\tread only = No', []],
] as const)('the writable Samba shares of %j are %j', ([dump, expected]) => {
  expect(writableShares(`# Global parameters\n${dump}\n`)).toEqual(expected);
});
