/** A firewall makes one node deaf. Its kernel still answers ARP, but the address must end up on a node that can serve. */
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const addresses = { four: '10.77.0.100', six: 'fd77::100' };
const configuration = `
primitive four ocf:systole:vip params ip=${addresses.four} nic=eth0 op monitor interval=10s
primitive six ocf:systole:vip params ip=${addresses.six} cidr_netmask=64 nic=eth0 op monitor interval=10s
location four-home four 50: n1
location six-home six 50: n1
rsc_defaults allow-duplicates=true resource-stickiness=100
property fencing-enabled=false
`;
const firewall = `add table inet deaf
add chain inet deaf input { type filter hook input priority 0; policy drop; }
add rule inet deaf input iif lo accept`.replaceAll('\n', '; ');
const patiently = { timeout: 60_000, interval: 200 };

describe('an address that allows duplicates', skipIf(notHere), () => {
  test.for([
    ['a pair', ['n1', 'n2'], { two_node: true }],
    ['three nodes', ['n1', 'n2', 'n3'], {}],
  ] as const)('stays off the deaf node of %s', { timeout: 300_000 }, async ([, nodes, quorum]) => {
    await using cluster = await openCluster(configuration, { nodes, quorum, settings: { timing: { profile: 'wan' } } });
    const { lab } = cluster;
    const held = async (node: string): Promise<number> => {
      const listed = await lab.machine(node).run('ip', '-o', 'address');
      return Object.values(addresses).filter((address) => listed.includes(` ${address}/`)).length;
    };
    const status = async (node: string): Promise<string> => (await lab.trySystole(node, ['status'])).stdout;
    const yieldsBoth = async (node: string): Promise<void> => {
      for (const resource of Object.keys(addresses))
        await expect.poll(() => status(node), patiently).toContain(`${node} does not take ${resource}: another host`);
      await expect.poll(() => held(node), patiently).toBe(0);
    };
    /** A router's entries, which change only by announcements. */
    const neighbours = (): Promise<string> => lab.client.run('ip', 'neighbour', 'show', 'dev', 'eth0');
    const clientsUse = async (node: string): Promise<void> => {
      for (const address of Object.values(addresses))
        await expect.poll(neighbours, patiently).toContain(`${address} lladdr ${lab.network.mac(node)}`);
    };
    await expect.poll(() => held('n1'), patiently).toBe(2);
    await lab.settled([...nodes]);
    for (const address of Object.values(addresses))
      await lab.client.run(
        'ip',
        'neighbour',
        'replace',
        address,
        'lladdr',
        lab.network.mac('n1'),
        'dev',
        'eth0',
        'nud',
        'stale',
      );

    await lab.machine('n2').run('nft', firewall);
    await yieldsBoth('n2');
    await clientsUse('n1');
    expect(await held('n1')).toBe(2);
    await lab.machine('n2').run('nft', 'delete table inet deaf');
    await lab.settled([...nodes]);

    await lab.machine('n1').run('nft', firewall);
    await yieldsBoth('n1');
    const others = nodes.filter((node) => node !== 'n1');
    const total = async (): Promise<number> => (await Promise.all(others.map(held))).reduce((sum, one) => sum + one);
    await expect.poll(total, patiently).toBe(2);
    await expect.poll(neighbours, patiently).not.toContain(`100 lladdr ${lab.network.mac('n1')}`);
    expect(lab.log.filter(({ event }) => event === 'resource.failed')).toEqual([]);

    for (const node of others) await lab.powerOff(node);
    await expect.poll(() => held('n1'), patiently).toBe(2);
    await clientsUse('n1');
  });
});
