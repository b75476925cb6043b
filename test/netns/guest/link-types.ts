/** Moves a floating address between two machines on a bond, a VLAN and a bridge. `address-networks.test.ts` runs it in a guest. */
import { join } from 'node:path';
import { run, until } from '../../lab/command.ts';
import { Machine } from '../../lab/namespaces.ts';
import { Network } from '../../lab/network.ts';
import { root } from '../../support/repository.ts';

const found = (what: string, value: unknown): void => console.log(JSON.stringify({ found: what, value }));

await run(['modprobe', '-a', 'ipv6', 'veth', 'bridge', 'bonding', '8021q']);
const network = new Network();
await network.open();
const [client, first, second] = [new Machine('client'), new Machine('n1'), new Machine('n2')] as const;
const batch = (machine: Machine, lines: string): Promise<string> =>
  machine.run('sh', '-c', 'echo "$0" | ip -batch -', lines);

for (const machine of [client, first, second]) {
  await machine.boot();
  await network.connect(machine);
}
await batch(
  client,
  `address add 10.0.1.250/24 dev eth0
  link add link eth0 name eth0.2 up type vlan id 2
  address add 10.0.2.250/24 dev eth0.2
  link add link eth0 name eth0.3 up type vlan id 3
  address add 10.0.3.250/24 dev eth0.3`,
);
for (const [index, machine] of [first, second].entries()) {
  // Both ports of the bond lead to the same switch. The bridge also has a port for a virtual machine.
  await network.switch.run(
    'ip',
    'link',
    'add',
    `spare${index}`,
    'up',
    'master',
    'br-eth0',
    'type',
    'veth',
    'peer',
    `end${index}`,
  );
  await run([
    'nsenter',
    '-t',
    String(network.switch.pid),
    '-n',
    'ip',
    'link',
    'set',
    `end${index}`,
    'netns',
    String(machine.pid),
    'name',
    'eth1',
  ]);
  await batch(
    machine,
    `link add bond0 up type bond mode active-backup miimon 100
    link set eth0 down
    link set eth0 master bond0
    link set eth1 master bond0
    address add 10.0.1.${index + 1}/24 dev bond0
    link add link bond0 name bond0.2 up type vlan id 2
    address add 10.0.2.${index + 1}/24 dev bond0.2
    link add br0 up type bridge
    link add link bond0 name bond0.3 up master br0 type vlan id 3
    link add guest0 up master br0 type veth peer guest1
    link set guest1 up
    address add 10.0.3.${index + 1}/24 dev br0`,
  );
}

/** The built agent starts much faster than its sources, which matters in a guest. */
const agent = join(root, 'dist/packages/ra/agents/vip/vip');
const addresses = { bond0: '10.0.1.100', 'bond0.2': '10.0.2.100', br0: '10.0.3.100' };

/** `nic` is omitted, so that the agent has to find the interface. */
async function act(machine: Machine, ip: string, action: string): Promise<number> {
  const environment = {
    ...process.env,
    OCF_RESOURCE_INSTANCE: ip,
    OCF_RESKEY_ip: ip,
    OCF_RESKEY_cidr_netmask: '24',
    OCF_RESKEY_CRM_meta_interval: '10000',
  };
  return (await machine.tryRun([agent, action], { environment, timeoutMs: 60_000 })).code;
}

const reaches = (ip: string): Promise<unknown> =>
  until(`${ip} answers`, async () => (await client.tryRun(['ping', '-c', '1', '-W', '1', ip])).code === 0, 30_000);

for (const [nic, ip] of Object.entries(addresses)) {
  const codes = [await act(first, ip, 'start'), await act(first, ip, 'monitor')];
  await reaches(ip);
  codes.push(await act(first, ip, 'stop'), await act(second, ip, 'start'));
  // The client sends nothing, so only an announcement can update its neighbour table.
  const hardware = (await second.run('cat', `/sys/class/net/${nic}/address`)).trim();
  await until(
    `${ip} is announced`,
    async () => (await client.run('ip', 'neigh', 'show', ip)).includes(hardware),
    30_000,
  );
  await reaches(ip);
  found(nic, codes);
}

const monitors = async (): Promise<readonly number[]> => {
  const codes: number[] = [];
  for (const ip of Object.values(addresses)) codes.push(await act(second, ip, 'monitor'));
  return codes;
};
await network.cut('n2');
for (const ip of Object.values(addresses)) await reaches(ip);
found('one port of the bond is lost', await monitors());
await network.switch.run('ip', 'link', 'set', 'spare1', 'down');
await until(
  'the VLAN has no link',
  async () => (await second.run('cat', '/sys/class/net/bond0.2/carrier')).trim() === '0',
  30_000,
);
found('both ports are lost', await monitors());
for (const machine of [client, first, second]) await machine.powerOff();
await network.close();
