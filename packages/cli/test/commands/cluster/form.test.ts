/** The decisions of `cluster init --watchdog` and `cluster join`. `test/netns/first-cluster.test.ts` runs the commands. */
import { PassThrough } from 'node:stream';
import type { StatusReport } from '@systole/api';
import { expect, test } from 'vitest';
import { Conversation } from '../../../src/commands/cluster/enrollment.ts';
import { firewalldRules, nftablesRules } from '../../../src/commands/cluster/firewall.ts';
import { readToken, tokenOf, writeToken } from '../../../src/commands/cluster/join-token.ts';
import { addressCandidates } from '../../../src/commands/cluster/local-address.ts';
import { checkArmed, watchdogTimeouts } from '../../../src/commands/cluster/watchdog-setup.ts';

test.for([
  [undefined, 8, 18],
  [2000, 5, 12],
  [15_000, 15, 32],
  [35_500, 36, 74],
] as const)('the watchdog outlasts a grace period of %s ms', ([graceMs, watchdogS, fencingS]) => {
  expect(watchdogTimeouts(graceMs)).toEqual({ watchdogS, fencingS });
});

test('a watchdog is refused unless it resets the machine in time', () => {
  const check = (watchdog: object) => () =>
    checkArmed({ selfFencing: { watchdog: { device: '/dev/watchdog', ...watchdog } } } as StatusReport, 15);
  expect(check({ countdownS: 15 })).not.toThrow();
  expect(check({ countdownS: 30 })).toThrow('has a timeout of 30 s');
  expect(check({})).toThrow('does not report its timeout');
});

test('a plain token passes on only a watchdog that cluster init has set up', () => {
  const watchdogS = (more: object): number | undefined => {
    const settings = { cluster: 'web', node: 'n1', watchdog: '/dev/watchdog', watchdog_timeout: '15s', ...more };
    return readToken(writeToken(tokenOf({ file: '/nonexistent', settings, key: 'a'.repeat(64) }))).watchdogS;
  };
  expect(watchdogS({})).toBeUndefined();
  expect(watchdogS({ watchdog_module: 'softdog' })).toBe(15);
  expect(watchdogS({ watchdog_module: 'softdog', watchdog_timeout: 7 })).toBe(7);
  expect(watchdogS({ watchdog_module: 'softdog', watchdog_timeout: 9000 })).toBe(9);
});

test('the token of a first node that has never run names that node', () => {
  const nodes = (more: object) =>
    tokenOf({ file: '/nonexistent', settings: { cluster: 'web', node: 'n1', ...more }, key: 'a'.repeat(64) }).nodes;
  expect(nodes({})).toEqual(['n1']);
  expect(nodes({ nodes: ['n1', 'n2'] })).toEqual(['n1', 'n2']);
  expect(nodes({ messaging: 'corosync' })).toBeUndefined();
});

const addresses = (...list: readonly string[]) =>
  list.map(
    (address) =>
      ({ address, family: address.includes(':') ? 'IPv6' : 'IPv4', internal: address === '127.0.0.1' }) as const,
  );

test("the candidates for a node's address are those that other machines can reach", () => {
  const found = (interfaces: Parameters<typeof addressCandidates>[0], peers?: readonly string[]): readonly string[] =>
    addressCandidates({ lo: addresses('127.0.0.1'), docker0: addresses('172.17.0.1'), ...interfaces }, peers).map(
      ({ address }) => address,
    );
  expect(found({})).toEqual([]);
  expect(found({ eth0: addresses('10.0.0.1', 'fe80::1', 'fd00::1') })).toEqual(['10.0.0.1']);
  expect(found({ eth0: addresses('fe80::1', 'fd00::1') })).toEqual(['fd00::1']);
  const two = { eth0: addresses('192.0.2.1'), 'br-lan': addresses('10.0.0.1') };
  expect(found(two)).toEqual(['192.0.2.1', '10.0.0.1']);
  expect(found(two, ['10.0.0.1', '10.0.0.2'])).toEqual(['10.0.0.1']);
});

test('a firewall rule is printed for each input chain that may drop packets', () => {
  const chain = (family: string, table: string, name: string, hook: string, policy: string): object => ({
    chain: { family, table, name, hook, policy },
  });
  const nftables = [
    chain('inet', 'open', 'input', 'input', 'accept'),
    chain('inet', 'router', 'forward', 'forward', 'drop'),
    chain('inet', 'site', 'inbound', 'input', 'accept'),
    { rule: { family: 'inet', table: 'site', expr: [{ reject: null }] } },
    chain('ip', 'filter', 'INPUT', 'input', 'drop'),
  ];
  expect(nftablesRules(JSON.stringify({ nftables }), 5405)).toEqual([
    expect.stringContaining('nft insert rule inet site inbound '),
    expect.stringContaining('iptables -I INPUT -p udp --dport 5405 -j ACCEPT'),
  ]);
  expect(nftablesRules('', 5405)).toEqual([]);
});

test('a conversation ends at garbage, and when its connection breaks', async () => {
  const socket = new PassThrough();
  const conversation = new Conversation(socket, 60_000);
  socket.write('{"type":"diagnose"}\nnonsense\n');
  expect([await conversation.receive(), await conversation.receive()]).toEqual([{ type: 'diagnose' }, undefined]);
  socket.destroy(new Error('reset'));
  expect(await conversation.receive()).toBeUndefined();
  expect(await new Conversation(socket, 60_000).receive()).toBeUndefined();
});

test("firewalld's rule is printed for each zone that may contain the cluster's network", () => {
  const rules = (zones: string) => firewalldRules((zone = 'default') => `open ${zone}`, 'public', zones);
  const usual = 'docker\n  interfaces: docker0\npublic (default)\n  interfaces: eth0';
  expect(rules(usual)).toEqual(['open default']);
  expect(rules(`internal\n  interfaces: eth1\n  sources: 10.0.0.0/24\n${usual}`)).toEqual([
    'open internal   # if the cluster uses eth1 or 10.0.0.0/24',
    'open default   # otherwise',
  ]);
});
