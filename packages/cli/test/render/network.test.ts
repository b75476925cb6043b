import { describe, expect, test } from 'vitest';
import { renderNetwork } from '../../src/render/network.ts';

const facts = {
  node: 1,
  mode: 'operational',
  active: true,
  view: { tag: { number: 41 }, members: [{ node: 1 }, { node: 2 }] },
  names: { 1: 'n1', 2: 'n2' },
  peers: [
    {
      node: 2,
      heard: true,
      hearsMe: true,
      silenceMs: 30,
      limitMs: 350,
      clockSkewMs: -1000,
      links: [
        { link: 0, up: true, path: 'multicast', rttMs: 0.4, loss: 0.0125 },
        { link: 1, up: false },
      ],
    },
  ],
  links: [
    { link: 0, up: true, mtu: 1500, sendFailures: 0 },
    { link: 1, up: false, mtu: 1500, sendFailures: 12 },
  ],
  order: { highest: 90, delivered: 88, stable: 85, logEntries: 5, logBytes: 700, pendingEntries: 3, pendingBytes: 400 },
  stallMs: 17,
  counters: {
    messagesDelivered: 88,
    submissionsRepeated: 2,
    gapsReported: 4,
    gapsAnswered: 1,
    tailsSent: 9,
    viewsActivated: 6,
    attemptsAbandoned: 1,
    replayed: 7,
    unauthenticated: 0,
  },
};

describe('the messaging status', () => {
  const text = renderNetwork(facts);

  test.for([
    ['members', /n1 is operational; members: n1, n2/],
    ['links with loss and latency', /n2\s+0\s+up, multicast\s+0\.4 ms\s+1\.3 %\s+30 ms ago \(timeout 350 ms\)/],
    ['a clock offset of one second', /clock skew -1000 ms/],
    ['failed local links', /link 1 of this node is DOWN, 12 sends failed/],
    ['queue depths', /88 delivered, 3 awaiting ordering \(400 bytes\), 5 not yet received by all members/],
    ['retransmissions', /2 unacknowledged, 1 requested by peers, 4 requested by this node; 9 progress announcements/],
    ['stalls', /longest stall in the last minute: 17 ms/],
    ['only non-zero rejection counters', /rejected datagrams: 7 replayed$/],
  ] as const)('shows %s', ([, pattern]) => {
    expect(text).toMatch(pattern);
  });

  test('shows which nodes are excluded, for how long, and how to readmit them', () => {
    const peers = facts.peers.map((peer) => ({ ...peer, dampedMs: 29_100 }));
    expect(renderNetwork({ ...facts, peers })).toMatch(/quarantined for 30 s .*systole node readmit n2/);
  });

  test('reports an inactive membership, and that no peer is reachable', () => {
    expect(renderNetwork({ ...facts, active: false })).toContain('NOT ACTIVE');
    expect(renderNetwork({ node: 1, names: { 1: 'n1' } })).toContain('no other node is reachable');
  });
});
