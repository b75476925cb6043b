/**
 * A cluster of three machines that uses Debian's Corosync as its transport, and the failures that Corosync can have.
 */
import { describe, expect, test } from 'vitest';
import { sleep, until } from '../lab/command.ts';
import { missingCorosync, prepareCorosync, signalCorosync, startCorosync } from '../lab/corosync.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, type TestCluster, web } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'];
/** The ring stalls for at most 4.4 s, which is less than the heartbeat timeout. */
const totem = { token: 2000, token_coefficient: 0, consensus: 2400 };
const settings = {
  links: undefined,
  messaging: 'corosync',
  timing: { heartbeat: 200, suspect: 6000, suspect_max: 12_000 },
};

const viewOf = async ({ lab }: TestCluster, node: string): Promise<number | undefined> =>
  (await lab.ask<{ view?: { tag?: { number?: number } } }>(node, 'GET', '/v1/messaging')).view?.tag?.number;

describe('a cluster over Corosync', skipIf(notHere, missingCorosync), () => {
  test('continues after a token loss, and without a node that is isolated or has lost its Corosync', async () => {
    await using cluster = await openCluster(web, {
      prepare: prepareCorosync,
      settings,
      beforeDaemons: async (lab) => void (await Promise.all(nodes.map((node) => startCorosync(lab, node, totem)))),
    });
    const { lab } = cluster;
    const first = await cluster.runsOn('www');
    const [other = '', third = ''] = nodes.filter((node) => node !== first);
    const isFenced = (node: string): boolean =>
      lab.power.log.some((entry) => entry.node === node && entry.command !== 'status');

    const view = await viewOf(cluster, other);
    expect(view).toBeGreaterThan(0);
    await signalCorosync(lab, first, 'STOP');
    await sleep(300); // the ring is stalled during this time
    await signalCorosync(lab, first, 'CONT');
    await lab.settled(nodes);
    expect(await viewOf(cluster, other)).toBe(view);

    await lab.network.cut(first);
    const second = await cluster.runsOn('www', other, first);
    expect(isFenced(first)).toBe(true);
    expect(cluster.watch.holds.at(-1)?.node).toBe(second);

    // The fenced machine boots, and its daemon waits for Corosync.
    await until('the daemon is back', async () => (await lab.status(first))?.quorate === false, 60_000);
    await startCorosync(lab, first, totem);
    await lab.settled(nodes);

    const victim = second === third ? other : third;
    await signalCorosync(lab, victim, 'KILL');
    const findings = async (): Promise<string> =>
      JSON.stringify((await lab.ask<{ troubles?: object }>(victim, 'GET', '/v1/status')).troubles);
    await until(
      'the node says why it hears nobody',
      async () => (await findings()).includes('corosync.stopped'),
      20_000,
    );
    await until('the others fence it', () => isFenced(victim), 60_000);
    expect(cluster.watch.overlaps()).toEqual([]);
  });
});
