/** What a node knows when its cluster does not form, and how it finds its peers again without multicast. */
import type { Instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import type { Configuration } from '../src/context/configuration.ts';
import { aKey, aLink, Cluster } from './harness/cluster.ts';
import { changesSince, settledCluster } from './harness/settled.ts';

const links = [aLink(0, { mode: 'auto', port: 5400 })];
const statusOf = (cluster: Cluster, id: number) => cluster.machine(id).engine?.status(cluster.now as Instant);

describe('saved peer addresses', () => {
  function stoppedWithoutMulticast(seed: number): Cluster {
    const cluster = settledCluster({ nodes: 3, links, seed });
    cluster.filter = (_from, _to, _link, via) => via === 'unicast';
    for (const id of [1, 2, 3]) {
      cluster.input(cluster.machine(id), { type: 'leave', reason: 'test' });
      cluster.run(1000);
      cluster.crash(id);
      for (const machine of cluster.up) cluster.input(machine, { type: 'nodeDown', node: id });
    }
    return cluster;
  }

  test.each([0, 170, 500, 830, 4000])('form a stable cluster again, with starts %i ms apart', (gapMs) => {
    const cluster = stoppedWithoutMulticast(gapMs + 1);
    for (const id of [1, 2, 3]) {
      cluster.start(id);
      cluster.run(gapMs);
    }
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeDefined();
    const since = cluster.now;
    cluster.submit(1, 'safe');
    cluster.run(10_000);
    expect(changesSince(cluster, since)).toBe(0);
    expect(cluster.machine(3).deliveries).toHaveLength(1);
    expect(statusOf(cluster, 1)?.peers[0]?.links[0]?.multicastLostMs).toBeGreaterThan(2000);
    cluster.finish();
  });

  test('survive a restart during which no peer was seen', () => {
    const cluster = stoppedWithoutMulticast(1);
    cluster.start(1);
    cluster.run(3000);
    expect(cluster.machine(1).saved?.peerAddresses?.map(({ node }) => node)).toEqual([2, 3]);
  });

  test('are not used by a machine that may be a clone', () => {
    const cluster = stoppedWithoutMulticast(1);
    const clone = cluster.machine(1);
    clone.saved = clone.saved && { ...clone.saved, hosts: [{ node: 1, link: 0, host: 'original' }] };
    clone.configuration = { ...clone.configuration, links: links.map((link) => ({ ...link, host: 'clone' })) };
    cluster.start(1);
    cluster.run(100);
    expect(statusOf(cluster, 1)?.peers.map((peer) => peer.links[0]?.savedAddress)).toEqual([undefined, undefined]);
  });
});

describe('the status', () => {
  test.each<[string, Partial<Configuration>]>([
    ['wrongKey', { keys: [aKey(2)] }],
    ['wrongKey', { keys: [{ ...aKey(2), id: 1 }] }],
    ['otherCluster', { clusterName: 'other' }],
    ['unknownNode', { self: 9, nodes: [1, 9] }],
    ['ownName', { self: 1 }],
  ])('names a sender that is rejected as %s, until it stops', (reason, mistake) => {
    const cluster = new Cluster({ nodes: 2, links });
    const second = cluster.machine(2);
    second.configuration = { ...second.configuration, ...mistake };
    cluster.start(1);
    cluster.run(10);
    cluster.start(2);
    cluster.run(500);
    expect(statusOf(cluster, 1)?.rejectedSenders).toBeUndefined();
    cluster.run(2000);
    expect(statusOf(cluster, 1)?.rejectedSenders).toMatchObject([{ reason, host: 'node2' }]);
    cluster.crash(2);
    cluster.run(6000);
    expect(statusOf(cluster, 1)?.rejectedSenders).toBeUndefined();
  });

  test('shows for how long traffic has flowed in one direction only', () => {
    const cluster = settledCluster({ nodes: 2, links });
    expect(statusOf(cluster, 1)?.peers[0]?.oneWayMs).toBeUndefined();
    cluster.cut(1, 2);
    cluster.run(3000);
    expect(statusOf(cluster, 1)?.peers[0]?.oneWayMs).toBeGreaterThan(2500);
    expect(statusOf(cluster, 2)?.peers[0]?.oneWayMs).toBeUndefined();
  });
});
