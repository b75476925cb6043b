import { networkFindings } from '@systole/diagnostics/findings/network';
import type { EngineStatus, LinkConfiguration } from '@systole/messaging';
import { expect, test } from 'vitest';
import { networkProblems } from '../src/network-problems.ts';

type Peer = EngineStatus['peers'][number];

const link: LinkConfiguration = {
  id: 0,
  mode: 'auto',
  priority: 0,
  mtu: 1500,
  family: 4,
  port: 5405,
  group: '239.1.1.1',
};
const down = { link: 0, up: false, path: 'multicast', loss: 0 } as const;
const up = { ...down, up: true, lastHeardMs: 10 };

/** The findings of n1, whose only peer is n2. */
function findings(peer: Partial<Peer>, more: object = {}, links = [link]): string {
  const peers = [{ node: 2, heard: false, links: [down], ...peer }];
  const status = { node: 1, quorum: { state: 'lost' }, links: [], peers, ...more } as unknown as EngineStatus;
  const problems = networkProblems(status, links, (id) => `n${id}`);
  return networkFindings('n1', problems)
    .map(({ code, text }) => `${code}: ${text}`)
    .join('\n');
}

const rejected = (...senders: readonly (readonly [string, number])[]): object => ({
  rejectedSenders: senders.map(([reason, node]) => ({ reason, node, host: '10.0.0.9' })),
});

test('multicast is suspected only if the silent peer has no known address', () => {
  expect(findings({})).toMatch(/^peer.silent: .*UDP port 5405.*multicast \(239.1.1.1\)$/);
  expect(findings({ links: [{ ...down, savedAddress: '10.0.0.2' }] })).toMatch(
    /UDP port 5405, or the address is wrong$/,
  );
});

test('a silent peer is not reported with quorum, over Corosync, or while this node waits for its name', () => {
  expect(findings({}, { quorum: { state: 'held' } })).toBe('');
  expect(findings({}, {}, [])).toBe('');
  expect(findings({}, { isNameTaken: true })).toBe('');
});

test('a rejection replaces the guess about a silent peer', () => {
  expect(findings({}, rejected(['wrongKey', 2]))).toMatch(/^peer.wrongKey: n2 \(10.0.0.9\).*$/);
  expect(findings({}, rejected(['otherCluster', 2]))).toMatch(/^peer.otherCluster: .*$/);
  expect(findings({}, rejected(['ownName', 1]))).toMatch(/^peer.duplicateName: .*10.0.0.9 is also called n1/);
  expect(findings({}, rejected(['unknownNode', 7]))).toMatch(/^peer.unknown: .*10.0.0.9/);
});

test('a separate cluster with the same node names is not taken for a misconfigured peer', () => {
  expect(findings({}, rejected(['otherCluster', 1], ['otherCluster', 2]))).toMatch(/^peer.silent: .*$/);
  expect(findings({ heard: true, links: [up] }, rejected(['wrongKey', 2]))).toBe('');
});

test('one-way traffic and lost multicast are reported only when they persist', () => {
  const arriving = [{ ...down, lastHeardMs: 10 }];
  expect(findings({ oneWayMs: 300, links: arriving })).toBe('');
  expect(findings({ oneWayMs: 3000, links: arriving })).toMatch(/^peer.oneWay: .*$/);
  expect(findings({ heard: true, links: [{ ...up, multicastLostMs: 300 }] })).toBe('');
  expect(findings({ heard: true, links: [{ ...up, multicastLostMs: 3000 }] })).toMatch(/^link.multicast: .*$/);
});

test('an MTU mismatch names both sizes', () => {
  expect(findings({ heard: true, links: [{ ...up, reducedMtu: 1200 }] })).toMatch(/^link.mtu: .*1500 bytes.*1200$/);
});

test("a node that cannot send does not blame its peer's firewall", () => {
  const blocked = { links: [{ link: 0, sendError: 'EPERM' }] };
  expect(findings({ heard: true, oneWayMs: 5000 }, blocked)).toMatch(/^link.sendFails: [^\n]*$/);
});

test('a node that has lost its own address says so, and suspects no firewall', () => {
  const closed = { links: [{ link: 0, up: false, isClosed: true, sendError: 'EADDRNOTAVAIL' }] };
  expect(findings({}, closed, [{ ...link, host: '10.0.0.1' }])).toBe(
    'link.addressMissing: n1 cannot use link 0: its IP address 10.0.0.1 is not on any connected interface',
  );
});
