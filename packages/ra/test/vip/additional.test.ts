/** Tests the addresses, routes and rules that move together with a floating IP address. */
import { expect, test } from 'vitest';
import { announcement, ip, newMachine, promotion, success } from './machine.ts';

const route = 'default via 192.0.2.254';
const rule = 'from 192.0.2.7 table 7';
const parameters = {
  nic: '',
  additional_ips: '192.0.2.7/24 2001:db8::7 198.51.100.7@eth1:web',
  routes: route,
  rules: rule,
};
const primary = `address eth0 ${ip}/32`;
const additional = 'address eth0 192.0.2.7/24';
const all = [
  primary,
  additional,
  'address eth0 2001:db8::7/128 nodad',
  'address eth1 198.51.100.7/32 label eth1:web',
  `route ${route}`,
  `rule ${rule}`,
];
const none = { additional_ips: '', routes: '', rules: '' };

test("they start and stop together, repeatably, and the host's own address stays", async () => {
  const own = 'address eth0 192.0.2.1/24';
  const machine = newMachine(parameters, [own]);
  expect([await machine.act('start'), await machine.act('start'), await machine.act('monitor')]).toEqual([
    success,
    success,
    success,
  ]);
  expect(machine.kernel()).toEqual([own, ...all]);
  expect(machine.read(announcement)).toContain('\neth0 192.0.2.7\neth0 2001:db8::7\neth1 198.51.100.7\n');
  expect([await machine.act('stop'), await machine.act('stop')]).toEqual([success, success]);
  expect([machine.kernel(), machine.read(promotion), machine.read('state/vip-web.applied')]).toEqual([
    [own],
    '0\n',
    '',
  ]);
});

test.for(['start', 'probe'])('after a %s, a reload removes only what is no longer configured', async (first) => {
  const machine = newMachine(parameters, all);
  expect(first === 'probe' ? await machine.probe() : await machine.act(first)).toEqual(success);
  const changes = { ...none, additional_ips: '192.0.2.7/24' };
  expect([await machine.probe(changes), await machine.act('reload-agent', changes)]).toEqual([success, success]);
  expect(machine.kernel()).toEqual([primary, additional]);
});

test('a stop removes what was applied, even if the parameters have changed', async () => {
  const machine = newMachine(parameters);
  await machine.act('start');
  expect([await machine.act('stop', none), machine.kernel()]).toEqual([success, []]);
});

test('a route needs no additional address', async () => {
  const machine = newMachine({ routes: route });
  expect([await machine.act('start'), machine.kernel()]).toEqual([success, [primary, `route ${route}`]]);
  expect([await machine.act('stop'), machine.kernel()]).toEqual([success, []]);
});

test.for([
  ['start', {}, 'address replace 192.0.2.7*', 'could not add the additional addresses'],
  ['stop', {}, 'address delete 192.0.2.7*', 'could not remove 192.0.2.7'],
  ['reload-agent', none, 'address delete 192.0.2.7*', 'could not remove 192.0.2.7'],
  ['stop', {}, 'address show*', 'the ip command'],
  ['monitor', {}, 'address show*', 'netlink has failed'],
] as const)('%s with %j fails if "ip %s" does', async ([action, changes, FAILING, text]) => {
  const machine = newMachine(parameters);
  await machine.act('start');
  const { status, reason } = await machine.act(action, { ...changes, FAILING });
  expect(status).toBe(1);
  expect(reason).toContain(text);
});

test('a partial copy counts as running, so that it is stopped', async () => {
  const machine = newMachine(parameters, [additional]);
  expect(await machine.act('monitor')).toEqual({ status: 1, reason: `${ip} (and 2 more) is not on this node` });
  expect([await machine.act('stop'), machine.kernel()]).toEqual([success, []]);
  machine.write('kernel', additional);
  expect(await machine.probe()).toEqual(success);
});

test("the monitor restores routes and rules, and replaces keepalived's route, only if the daemon tracks the resource", async () => {
  const adopted = [...all.slice(0, 4), `route proto 18 ${route}`];
  const machine = newMachine(parameters, adopted);
  expect([await machine.act('monitor'), machine.kernel()]).toEqual([success, adopted]);
  machine.track();
  expect([await machine.act('monitor'), machine.kernel()]).toEqual([success, all]);
  expect(machine.read(announcement)).toContain('eth1 198.51.100.7');
});

test('a rule that ip cannot look up is not added twice', async () => {
  const machine = newMachine({ ...parameters, FAILING: 'rule show*' }, all);
  machine.track();
  expect([await machine.act('start'), await machine.act('monitor'), machine.kernel()]).toEqual([success, success, all]);
});

test('a refused route degrades the resource until it can be added', async () => {
  const machine = newMachine(parameters);
  expect(await machine.act('start', { FAILING: 'route prepend*' })).toEqual(success);
  expect(await machine.act('monitor')).toEqual({
    status: 190,
    reason: `could not add the route "${route}": Operation not permitted`,
  });
  machine.track();
  expect([await machine.act('monitor'), machine.kernel()]).toEqual([success, all]);
});
