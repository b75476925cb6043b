import { expect, test } from 'vitest';
import { earlyAddressOf } from '../../src/host/announcer/early-address.ts';

const early = (parameters: Readonly<Record<string, string>>, action = 'start'): ReturnType<typeof earlyAddressOf> =>
  earlyAddressOf({
    argv: ['/agents/vip/vip', action],
    environment: {
      OCF_RESOURCE_PROVIDER: 'systole',
      OCF_RESOURCE_TYPE: 'vip',
      ...Object.fromEntries(
        Object.entries({ ip: '10.0.0.100', nic: 'eth0', ...parameters }).map(([name, value]) => [
          `OCF_RESKEY_${name}`,
          value,
        ]),
      ),
    },
  });

test('only a start adds the address early, and announces it unless that is disabled', () => {
  expect(early({})).toEqual({ interface: 'eth0', address: '10.0.0.100', prefix: 32, isAnnounced: true });
  expect(early({ cidr_netmask: '24', arp_count: '0' })).toMatchObject({ prefix: 24, isAnnounced: false });
  expect(['monitor', 'stop', 'validate-all'].flatMap((action) => early({}, action) ?? [])).toEqual([]);
});

test.for<Readonly<Record<string, string>>>([
  { check_duplicates: 'before' },
  { label: 'eth0:web' },
  { preferred_lft: '0' },
  { nic: '' },
  { nic: '../eth0' },
  { ip: 'fd00::1' },
  { cidr_netmask: '33' },
])('the agent alone handles %o', (parameters) => expect(early(parameters)).toBeUndefined());
