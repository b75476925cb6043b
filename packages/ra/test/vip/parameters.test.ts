/** Tests the parameter validation of the vip agent. */
import { expect, test } from 'vitest';
import { newMachine, success } from './machine.ts';

test.for([
  '192.0.2.256',
  '192.0.260.1',
  '999.0.2.1',
  '192.0.2.1000',
  '192..2.1',
  '192.0.2.',
  '192.0.2.1.1',
  '192.0.2.x',
  '2001:db8::1::2',
  'www',
])('%s is not an IP address', async (ip) =>
  expect(await newMachine({ ip }).act('validate-all')).toEqual({
    status: 6,
    reason: `parameter ip: "${ip}" is not an IP address`,
  }),
);

test.for(['192.0.2.255', '10.0.0.1', '249.199.25.6', '2001:db8::1'])('%s is an address', async (ip) =>
  expect(await newMachine({ ip }).act('validate-all')).toEqual(success),
);

test.for([
  ['ip', ''],
  ['cidr_netmask', '33'],
  ['arp_count', 'many'],
  ['nic', 'eth 0'],
  ['label', 'eth0:far-too-long'],
  ['preferred_lft', '5'],
  ['check_duplicates', 'always'],
  ['additional_ips', '192.0.2.7/33'],
  ['additional_ips', '192.0.2.7@'],
  ['additional_ips', '192.0.2.7@eth$'],
  ['additional_ips', '192.0.2.7@:web'],
  ['additional_ips', '2001:db8::7@eth0:web'],
  ['routes', '-batch file'],
  ['rules', 'from $all'],
] as const)('%s="%s" is rejected by every action except stop', async ([name, value]) => {
  const machine = newMachine({ [name]: value });
  for (const action of ['validate-all', 'start', 'monitor', 'reload-agent']) {
    const { status, reason } = await machine.act(action);
    expect(status).toBe(6);
    expect(reason).toContain(name);
  }
  expect(machine.kernel()).toEqual([]);
  expect((await machine.act('stop')).status).toBe(0);
});

test('the host is checked only by a start or a deep validation', async () => {
  const machine = newMachine({ nic: 'eth9' });
  const missing = { status: 2, reason: 'interface eth9 does not exist on this node' };
  expect(await machine.act('validate-all')).toEqual(success);
  expect(await machine.act('validate-all', { OCF_CHECK_LEVEL: '10' })).toEqual(missing);
  expect(await machine.act('start')).toEqual(missing);
  expect((await machine.probe()).status).toBe(7);
  machine.remove('bin/ip');
  machine.write('proc/net/fib_trie');
  expect((await machine.act('start', { nic: '' })).status).toBe(5);
});
