/** Whatever has happened to the other half of a pair, the node that can serve gets the address, and keeps it. */
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { skipIf } from '../support/needs.ts';
import { address, notHere } from './cluster.ts';
import {
  filter,
  ipPackets,
  openStatelessPair,
  pairNodes,
  resetLink,
  responder,
  signalAll,
  unfilter,
} from './stateless-pair.ts';

const patiently = { timeout: 90_000, interval: 500 };

async function holders(lab: Lab): Promise<readonly string[]> {
  const running = pairNodes.filter((node) => lab.machine(node).isOn);
  const listed = await Promise.all(running.map((node) => lab.machine(node).run('ip', '-o', 'address')));
  return running.filter((_, index) => listed[index]?.includes(` ${address}/`));
}

async function onlyServer(lab: Lab, node: string): Promise<void> {
  await expect.poll(async () => [await holders(lab), await responder(lab)], patiently).toEqual([[node], node]);
}

async function healthy(lab: Lab): Promise<void> {
  await expect.poll(() => responder(lab, lab.address('n2')), patiently).toBe('n2');
  await lab.settled(pairNodes);
  await onlyServer(lab, 'n1');
}

const output = async (lab: Lab, node: string, ...words: readonly string[]): Promise<string> =>
  (await lab.trySystole(node, words)).stdout;

describe('the address of a stateless pair', { ...skipIf(notHere), timeout: 400_000 }, () => {
  test('leaves a holder behind a filter, and returns to the survivor of a hang after a link reset', async () => {
    await using pair = await openStatelessPair();
    const { lab } = pair;
    await healthy(lab);
    await filter(lab, ...ipPackets(lab, 'n1', 'to', 'from'));
    await onlyServer(lab, 'n2');
    expect(lab.log.filter(({ event }) => event === 'address.isolated').map(({ node }) => node)).toContain('n1');
    await unfilter(lab);
    await healthy(lab);

    signalAll(lab, 'n1', 'SIGSTOP');
    await expect.poll(() => responder(lab), patiently).toBe('n2');
    await resetLink(lab, 'n2');
    await expect.poll(() => responder(lab), patiently).toBe('n2');
    signalAll(lab, 'n1', 'SIGCONT');
  });

  test('follows the health check in a split brain without ARP probes, and survives the loss of a failing holder', async () => {
    await using pair = await openStatelessPair();
    const { lab } = pair;
    await healthy(lab);
    expect(await output(lab, 'n1', 'cluster', 'health')).not.toContain('ARP');
    await filter(lab, 'arp saddr ip 0.0.0.0');
    expect(await output(lab, 'n1', 'cluster', 'health')).toContain(
      `the ARP probes of n2 for ${address} on eth0 get no answer, although`,
    );

    await filter(lab, 'udp dport 5405');
    await expect.poll(() => output(lab, 'n2', 'status'), patiently).toContain('n2 does not take web-ip');
    await onlyServer(lab, 'n1');
    await lab.machine('n1').run('touch', '/dev/shm/unready');
    await onlyServer(lab, 'n2');

    await lab.machine('n2').run('touch', '/dev/shm/unready');
    await lab.powerOff('n2');
    await onlyServer(lab, 'n1');
  });
});
