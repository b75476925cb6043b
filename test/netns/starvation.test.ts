import os from 'node:os';
import { describe, expect, test } from 'vitest';
import { withBusyLoops } from '../lab/busy-loops.ts';
import { sleep, until } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, type TestCluster, web } from './cluster.ts';

/** How long the host is kept busy. A false failure would occur within the first second. */
const BUSY_MS = 20_000;

/** The views that any node has installed after `since`. */
const viewsSince = ({ lab }: TestCluster, since: number): readonly string[] =>
  lab.log.filter(({ event, time }) => event === 'node.lost' && time >= since).map(({ node, msg }) => `${node}: ${msg}`);

const fenced = ({ lab }: TestCluster): readonly string[] =>
  lab.power.log.filter(({ command }) => command !== 'status').map(({ node }) => node);

describe('a healthy cluster', skipIf(notHere), () => {
  test('evicts no node while every core runs two busy loops', async () => {
    await using cluster = await openCluster(web);
    const before = await cluster.runsOn('www');
    const since = Date.now();
    await withBusyLoops(2 * os.availableParallelism(), BUSY_MS);
    expect(viewsSince(cluster, since)).toEqual([]);
    expect(fenced(cluster)).toEqual([]);
    expect(await cluster.runsOn('www')).toBe(before);
  });

  test.for([0.05, 0.2])('evicts no node while %d of all datagrams are lost', async (share) => {
    await using cluster = await openCluster(web);
    const before = await cluster.runsOn('www');
    const since = Date.now();
    await cluster.lab.network.lose(share);
    await sleep(BUSY_MS);
    await cluster.lab.network.unblock();
    expect(viewsSince(cluster, since)).toEqual([]);
    expect(fenced(cluster)).toEqual([]);
    expect(await cluster.runsOn('www')).toBe(before);
  });

  test('accepts a change under packet loss', async () => {
    await using cluster = await openCluster(web);
    await cluster.runsOn('www');
    await cluster.lab.network.lose(0.2);
    await cluster.lab.systole('n2', 'configure', 'property', 'batch-limit=7');
    await until('all nodes know it', async () => {
      const shown = await Promise.all(['n1', 'n2', 'n3'].map((node) => cluster.lab.systole(node, 'configure', 'show')));
      return shown.every((text) => text.includes('batch-limit=7'));
    });
  });
});
