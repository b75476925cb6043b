import { expect, test } from 'vitest';
import { canonicalIp } from '../src/canonical-ip.ts';

test.for([
  ['2001:0DB8:0:0:0:0:0:0080', '2001:db8::80'],
  ['2001:db8:0:0:1:0:0:1', '2001:db8::1:0:0:1'],
  ['FE80::01%eth0', 'fe80::1'],
])('%s is spelled %s', ([given = '', expected]) => {
  expect(canonicalIp(given)).toBe(expected);
});

test.for(['10.0.0.1', '010.0.0.1', 'DB1', '', '*', '1::2::3', '::1]/path', '::1]:80#', 'user@host/'])(
  '"%s" is unchanged',
  (text) => {
    expect(canonicalIp(text)).toBe(text);
  },
);
