/** A pair without a fence device: while one node is healthy it has the address, and nobody has to clean up. */
import { describe, expect, test } from 'vitest';
import { Network } from '../lab/network.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2'];
const addresses = ['10.8.0.100', '10.8.0.101', 'fd08::100'];

describe('a floating address that allows duplicates', skipIf(notHere), () => {
  test('follows the link, survives a split brain, and starts on a node that boots alone', async () => {
    let service: Network | undefined;
    await using cluster = await openCluster(
      `primitive address ocf:systole:vip params ip=10.8.0.100 cidr_netmask=24 nic=eth1 additional_ips="10.8.0.101 fd08::100/64" \\
         op monitor interval=3s op stop timeout=20s meta allow-duplicates=true migration-threshold=1
       location prefer address 50: n1
       property fencing-enabled=false`,
      {
        nodes,
        beforeDaemons: async (lab) => {
          service = new Network('eth1', lab.network);
          for (const [index, node] of nodes.entries())
            await service.connect(lab.machine(node), `10.8.0.${index + 1}/24`);
        },
      },
    );
    const { lab } = cluster;
    const held = async (node: string): Promise<number> => {
      const listed = await lab.machine(node).run('ip', '-o', 'address');
      return addresses.filter((address) => listed.includes(` ${address}/`)).length;
    };
    const heldBy = (...holders: readonly string[]): Promise<boolean> =>
      lab.until(`the addresses are on ${holders.join(' and ')} only`, async () => {
        const counts = await Promise.all(nodes.map(held));
        return nodes.every((node, index) => counts[index] === (holders.includes(node) ? addresses.length : 0));
      });
    const logged = (event: string): number => lab.log.filter((line) => line.event === event).length;
    await heldBy('n1');
    expect(await lab.systole('n1', 'configure', 'verify')).not.toContain('fencing is disabled');

    await service?.cut('n1');
    await heldBy('n2');
    expect(await lab.systole('n2', 'status')).toContain('n1 cannot serve address: interface eth1 has no link');
    expect(await lab.systole('n2', 'explain', 'address')).toContain('interface eth1 has no link');
    await service?.cut('n2');
    await heldBy();
    await service?.mend('n2');
    await heldBy('n2');
    await service?.mend('n1');
    await heldBy('n1');
    await cluster.runsOn('address', 'n1', 'n2');
    expect(lab.log.map(({ msg }) => msg)).toContain('migrate_from of address on n1 done');

    for (const [index, address] of ['10.8.0.100/24', 'fd08::100/64'].entries()) {
      await lab.machine('n1').run('ip', 'address', 'delete', address, 'dev', 'eth1');
      await lab.until(`${address} is restored`, () => logged('address.restored') > index);
      await heldBy('n1');
    }

    const isDegraded = async (): Promise<boolean> =>
      (await lab.systole('n2', 'status')).includes('address is degraded on n1: another host answers for 10.8.0.101');
    await lab.machine('n2').run('ip', 'address', 'add', '10.8.0.101/24', 'dev', 'eth1');
    // The neighbour's ARP request carries the duplicate address as its sender.
    await lab
      .machine('n2')
      .run(
        process.execPath,
        '-e',
        "const s = dgram.createSocket('udp4'); s.bind(0, '10.8.0.101', () => s.send('x', 9, '10.8.0.77', () => s.close()))",
      );
    await lab.until('the duplicate is reported', isDegraded);
    await lab.machine('n2').run('ip', 'address', 'delete', '10.8.0.101/24', 'dev', 'eth1');
    await lab.until('the warning clears', async () => !(await isDegraded()));
    await lab.machine('n2').run('ip', 'address', 'add', '10.8.0.101/24', 'dev', 'eth1');
    await expect
      .poll(isDegraded, { timeout: 60_000, interval: 1000, message: 'a silent duplicate is reported' })
      .toBe(true);
    await lab.machine('n2').run('ip', 'address', 'delete', '10.8.0.101/24', 'dev', 'eth1');
    await lab.until('the warning clears again', async () => !(await isDegraded()));

    const changes: string[] = [];
    lab.machine('n1').start(['ip', '-o', 'monitor', 'address'], (line) => changes.push(line));
    await Promise.all([lab.network.block('n1', 'n2'), lab.network.block('n2', 'n1')]);
    await lab.until('n2 yields the address', async () =>
      (await lab.trySystole('n2', ['status'])).stdout.includes('n2 does not take address: another host'),
    );
    await heldBy('n1');
    await lab.network.unblock();
    await heldBy('n1');
    await lab.settled(nodes);
    expect(changes.filter((line) => line.startsWith('Deleted'))).toEqual([]);
    expect(logged('resource.failed')).toBe(0);
    expect(await lab.systole('n1', 'status')).not.toMatch(/^(?:DOWN|ERROR)/mu);

    for (const node of nodes) await lab.signalDaemon(node, 'TERM');
    await Promise.all(nodes.map((node) => lab.daemon(node).ended));
    await heldBy();
    lab.restartDaemon('n2');
    await heldBy('n2');
  });
});

test('a stop does not need the resident process, and a start replaces one that has died', skipIf(notHere), async () => {
  await using cluster = await openCluster(
    `primitive address ocf:systole:vip params ip=10.77.0.100 op monitor interval=1h
     property fencing-enabled=false`,
    { nodes: ['n1'] },
  );
  const { lab } = cluster;
  const machine = lab.machine('n1');
  await lab.settled(['n1']);
  const resident = (await machine.run('pgrep', '-x', 'systole-agents')).trim();
  await machine.run('kill', '-STOP', resident);
  await lab.systole('n1', '--wait', 'resource', 'stop', 'address');
  expect(await machine.run('ip', 'address')).not.toContain('10.77.0.100');
  expect(lab.log.filter(({ event }) => event === 'resident.lost')).toEqual([]);
  await machine.run('kill', '-KILL', resident);
  await lab.systole('n1', '--wait', 'resource', 'start', 'address');
  expect(await machine.run('ip', 'address')).toContain('10.77.0.100');
});
