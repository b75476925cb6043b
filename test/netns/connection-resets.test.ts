/** When a floating address moves, its clients get a TCP reset, unless their connection still works. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import type { Machine } from '../lab/namespaces.ts';
import { skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const ipv6 = 'fd77::100';
const nodes = ['n1', 'n2'];
const primitive = `primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 additional_ips=${ipv6}/64`;

const echoServer = `net.createServer((s) => s.on('error', () => {}).pipe(s)).listen(7000, () => console.log('listening'))`;

/** Its connections are idle until the file exists. It prints what happens to each. */
const idleClient = `
const [, file, ...targets] = process.argv;
for (const target of targets) {
  const [host, port] = target.split(' ');
  const s = net.connect({ host, port }, () => console.log(target, 'open'));
  s.on('error', ({ code }) => console.log(target, code)).once('data', () => console.log(target, 'works'));
  setInterval(() => s.writable && fs.existsSync(file) && s.write('x'), 100);
}`;

const nft = (machine: Machine, rules: string): Promise<string> => machine.run('nft', `table inet trial {\n${rules}\n}`);

async function startServers(lab: Lab): Promise<void> {
  let listening = 0;
  for (const machine of [...nodes.map((node) => lab.machine(node)), lab.client]) {
    machine.start([process.execPath, '-e', echoServer], () => (listening += 1));
  }
  await lab.until('the servers listen', () => listening === nodes.length + 1);
}

async function connect(lab: Lab, targets: readonly string[]) {
  const lines: string[] = [];
  lab.client.start([process.execPath, '-e', idleClient, `${lab.folder}/speak`, ...targets], (line) => lines.push(line));
  const reach = (state: string, some: readonly string[]): Promise<unknown> =>
    expect
      .poll(() => lines, { timeout: 30_000 })
      .toEqual(expect.arrayContaining(some.map((target) => `${target} ${state}`)));
  await reach('open', targets);
  return { reach, speak: () => lab.file('speak', '') };
}

describe('the idle connections of a floating address', skipIf(notHere), () => {
  test('are reset in a planned move, even through a firewall that drops tickle ACKs', async () => {
    await using cluster = await openCluster(
      `${primitive} meta allow-duplicates=true
       location prefer address 50: n1
       property fencing-enabled=false`,
      { nodes, beforeDaemons: startServers },
    );
    const { lab } = cluster;
    await cluster.runsOn('address');
    const [moved, unrelated] = [
      [`${address} 7000`, `${ipv6} 7000`],
      [`${lab.address('n1')} 7000`, 'fd77::1 7000'],
    ];
    const client = await connect(lab, [...moved, ...unrelated]);
    await nft(lab.client, 'chain in { type filter hook input priority 0; tcp flags syn drop; }');
    await lab.systole('n1', 'resource', 'move', 'address', 'n2');
    await client.reach('ECONNRESET', moved);
    await client.speak();
    await client.reach('works', unrelated);
  });

  test('survive a restart, and are reset after a move or a power cut unless a NAT gateway continues them', async () => {
    await using cluster = await openCluster(
      `primitive power stonith:fence_netns params socket=POWER
       ${primitive}
       location prefer address 50: n2
       property fencing-enabled=true fencing-action=off`,
      { nodes, quorum: { two_node: true }, beforeDaemons: startServers },
    );
    const { lab } = cluster;
    const outside = '10.77.0.250';
    // Port 7001 is published as a container's would be. Port 7002 is forwarded to another machine.
    for (const node of nodes) {
      await lab.machine(node).run('sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
      await nft(
        lab.machine(node),
        `chain in { type nat hook prerouting priority -100; tcp dport 7001 redirect to 7000; tcp dport 7002 dnat ip to ${outside}:7000; }
         chain out { type nat hook postrouting priority 100; ip daddr ${outside} tcp dport 7000 snat ip to ${address}; }`,
      );
    }
    // A NAT router drops the same packets.
    await nft(lab.client, 'chain in { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; }');
    const lost = [address, ipv6].flatMap((host) => [`${host} 7000`, `${host} 7001`]);
    const forwarded = [`${address} 7002`];
    const resets = (): number => lab.log.filter(({ event }) => event === 'address.connectionsReset').length;

    await cluster.runsOn('address', 'n1', 'n1');
    const first = await connect(lab, lost);
    await lab.systole('n1', '--wait', 'resource', 'restart', 'address');
    await first.speak();
    await first.reach('works', lost);
    await lab.client.run('rm', `${lab.folder}/speak`);

    const second = await connect(lab, lost);
    await lab.systole('n1', 'resource', 'move', 'address', 'n1');
    await second.reach('ECONNRESET', lost);

    const third = await connect(lab, [...lost, ...forwarded]);
    // Nothing shows when a connection has been shared. This is the documented maximum, with a margin.
    await sleep(22_000);
    const before = resets();
    // The lab's machines share a kernel, which would close the connections.
    await lab.network.cut('n1');
    await lab.powerOff('n1');
    await third.reach('ECONNRESET', lost);
    expect(resets()).toBe(before + 1);
    await third.speak();
    await third.reach('works', forwarded);
    expect(lab.log.filter(({ event }) => event === 'address.problem')).toEqual([]);
  });
});
