/** The IPsec policies and keys of the replication link. */
import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { disconnected, type Machine, ownId, useMachines } from './machine.ts';

const { primary, stopped } = useMachines();

function encrypted(node: Machine, secret = 'first'): Machine {
  node.parameters['encrypt'] = 'true';
  return node.write('run/systole/volume-secret', `${secret}\n`);
}

const installed = (node: Machine, pattern: string): readonly string[] =>
  globSync(`stand-ins/xfrm/${pattern}`, { cwd: node.root })
    .toSorted()
    .map((path) => node.read(path) ?? '');
const report = (node: Machine): string => node.attribute('volume-key-wiki-volume') ?? '';

/** The same two addresses, seen from the other node. */
function pair(): readonly [Machine, Machine] {
  const [one, other] = [encrypted(primary()), encrypted(primary())];
  other.parameters['copies'] = `n2,10.0.0.1,FEDCBA9876543210,./dev/sdb n1,10.0.0.2,${ownId},./dev/sdb`;
  return [one, other];
}

const monitor = (node: Machine, peer: Machine) => node.set({ cluster: { peerKeys: report(peer) } }).run('monitor');

function settled(): readonly [Machine, Machine] {
  const [one, other] = pair();
  for (const [node, peer] of [
    [one, other],
    [other, one],
    [one, other],
  ] as const)
    monitor(node, peer);
  return [one, other];
}

test('the policies exist before DRBD connects, and no key is in a command line', () => {
  const node = encrypted(stopped()).set({ cluster: { peerKeys: 'theirs - -' } });
  node.before('drbdadm connect *', { shell: 'ls stand-ins/xfrm/policy-* | grep -c . | grep -qx 4 || unsupported' });
  const { calls } = node.hurry().run('start');
  expect([node.drbd.connection, installed(node, 'key-*').length]).toEqual(['Connecting', 2]);
  expect(calls.join()).not.toMatch(/[0-9a-f]{64}/u);
});

test('a node that cannot enforce the encryption does not connect, and reports why', () => {
  const node = encrypted(stopped()).fail('ip *');
  node.hurry().run('start');
  expect(node.drbd.connection).toBe('StandAlone');
  expect(node.replication).toContain('cannot encrypt the link with IPsec');
});

test('nor does it stay connected, but its service keeps running', () => {
  const node = encrypted(primary()).fail('ip *');
  expect([node.run('monitor').code, node.drbd.connection, node.cluster.holder]).toEqual([8, 'StandAlone', 'n1']);
});

test('both nodes derive the same keys, which differ for each direction and purpose', () => {
  const [one, other] = settled();
  expect(installed(one, 'key-*')).toEqual(installed(other, 'key-*'));
  expect(
    new Set(
      installed(one, 'key-*')
        .join()
        .match(/0x[0-9a-f]{64}/gu),
    ).size,
  ).toBe(4);
});

test('the link is reported as encrypted only after data has arrived with the key', () => {
  const [one, other] = settled();
  expect(one.attribute('volume-protection-wiki-volume')).toBeUndefined();
  monitor(one.set({ drbd: { encryptedBytes: '120' } }), other);
  expect(one.attribute('volume-protection-wiki-volume')).toBe('encrypt');
});

test('during a rotation of the cluster key, each node can always decrypt what the other sends', () => {
  const [one, other] = settled();
  const before = installed(one, 'key-*');
  const round = (): void => {
    for (const [node, peer] of [
      [one, other],
      [other, one],
    ] as const) {
      monitor(node, peer);
      expect(installed(other, 'key-10.0.0.1-*')).toEqual(expect.arrayContaining([...installed(one, 'key-10.0.0.1-*')]));
      expect(installed(one, 'key-10.0.0.2-*')).toEqual(expect.arrayContaining([...installed(other, 'key-10.0.0.2-*')]));
    }
  };
  encrypted(one, 'second');
  round();
  encrypted(other, 'second');
  round();
  round();
  expect(installed(one, 'key-*')).toEqual(installed(other, 'key-*'));
  expect(installed(one, 'key-*').filter((key) => !before.includes(key))).toHaveLength(2);
  expect(installed(one, 'key-*')).toHaveLength(2);
});

test("no key is added twice: not for a peer's old number, after a failure, a long disconnect or a restart", () => {
  const node = encrypted(primary()).set({ drbd: disconnected });
  const meet = (nonce: string) => node.set({ cluster: { peerKeys: `${nonce} - -` } }).run('monitor');
  for (const nonce of ['a', 'b', 'a']) meet(nonce);
  node.fail('ip -batch -', { first: 3, last: 3 });
  for (const nonce of ['c', 'c']) meet(nonce);
  node.advanceClock(61).run('monitor');
  node.run('stop');
  node.hurry().run('start');
  const added = node.read('stand-ins/added-keys')?.trim().split('\n') ?? [];
  expect([added.length, new Set(added).size, installed(node, 'key-*').length]).toEqual([13, 13, 2]);
});

test('a stop removes everything, but keeps the policies for a while if a socket may still send', () => {
  const [one, other] = settled();
  other.write('proc/net/tcp', ' 0: 0200000A:1E78 0100000A:9C40 04 00001000:00000000\n');
  for (const node of [one, other]) node.run('stop');
  expect(installed(one, '*')).toEqual([]);
  expect(installed(other, '*')).toEqual(
    Array.from({ length: 4 }, () => expect.stringContaining('time-hard') as string),
  );
});

test('turning it off removes the policies', () => {
  const [node] = settled();
  node.run('reload-agent', { encrypt: 'false' });
  expect(installed(node, '*')).toEqual([]);
});
