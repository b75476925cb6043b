/** Floating addresses on bonds, VLANs and bridges, and on interfaces that systemd-networkd or NetworkManager configures. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { startGuest } from '../lab/guest/guest.ts';
import { Network } from '../lab/network.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const networkdFile = '/etc/systemd/network/eth1.network';

interface Manager {
  readonly name: string;
  readonly program: string;
  readonly start: string;
  /** Each shell command, and whether it makes the manager delete the floating address. */
  readonly commands: readonly (readonly [command: string, deletes: boolean])[];
}

const managers: readonly Manager[] = [
  {
    name: 'systemd-networkd',
    program: '/lib/systemd/systemd-networkd',
    start: `printf '[Match]\\nName=eth1\\n[Network]\\nAddress=10.8.0.1/24\\n' >${networkdFile} && systemctl start dbus systemd-networkd`,
    commands: [
      ['networkctl reload', false],
      [`echo DNS=10.8.0.53 >>${networkdFile} && networkctl reload`, true],
      ['networkctl reconfigure eth1', true],
      ['systemctl restart systemd-networkd', false],
      [
        `echo KeepConfiguration=static >>${networkdFile} && printf '[Network]\\nManageForeignRoutes=no\\nManageForeignRoutingPolicyRules=no\\n' >/etc/systemd/networkd.conf && systemctl restart systemd-networkd`,
        false,
      ],
      [`echo DNS=10.8.0.54 >>${networkdFile} && networkctl reload`, false],
      ['networkctl reconfigure eth1', false],
    ],
  },
  {
    name: 'NetworkManager',
    program: '/usr/sbin/NetworkManager',
    start: `printf '[main]\\nno-auto-default=*\\n[keyfile]\\nunmanaged-devices=interface-name:eth0\\n' >/etc/NetworkManager/conf.d/lab.conf &&
      systemctl start dbus NetworkManager &&
      nmcli connection add type ethernet con-name service ifname eth1 ipv4.method manual ipv4.addresses 10.8.0.1/24 ipv6.method disabled &&
      nmcli connection up service`,
    commands: [
      ['nmcli connection reload', false],
      ['systemctl restart NetworkManager', false],
      ['nmcli connection modify service ipv4.dns 10.8.0.53 && nmcli device reapply eth1', true],
      ['nmcli connection up service', true],
    ],
  },
];

describe('a floating address', skipIf(notHere), () => {
  test('moves on a bond, a VLAN and a bridge', { timeout: 600_000 }, async () => {
    await using guest = startGuest(['test/netns/guest/link-types.ts'], { seconds: 580 });
    if ((await guest.ended) !== 0) throw new Error(guest.text());
    expect(Object.fromEntries(guest.all)).toEqual({
      bond0: [0, 0, 0, 0],
      'bond0.2': [0, 0, 0, 0],
      br0: [0, 0, 0, 0],
      'one port of the bond is lost': [0, 0, 0],
      // The bridge keeps its link through the virtual machine's port, which is why the manual recommends a check.
      'both ports are lost': [1, 1, 0],
    });
  });

  test.for(managers)('survives $name', { timeout: 240_000 }, async ({ program, start, commands }, { skip }) => {
    if (!existsSync(program)) skip(`${program} is not installed`);
    await using folder = await machineFolder();
    const machine = new SystemdMachine('n1', folder.path, () => Promise.resolve());
    const lab = await Lab.open({ nodes: ['n1'], within: join(folder.path, 'shared'), build: () => machine });
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => lab.close());
    await machine.hasBooted();
    await new Network('eth1', lab.network).connect(machine);
    await machine.run('sh', '-c', start);
    await lab.startDaemon('n1');
    await lab.settled(['n1']);
    const configuration = `property fencing-enabled=false
      primitive address ocf:systole:vip params ip=10.8.0.100 cidr_netmask=24 nic=eth1 routes="192.0.2.0/24 via 10.8.0.254 table 7" rules="from 10.8.0.100 table 7" op monitor interval=3s meta allow-duplicates=true`;
    await lab.systole(
      'n1',
      '--wait',
      'configure',
      'load',
      'update',
      await lab.file('address.crm', configuration.replaceAll(/^ +/gmu, '')),
    );
    const events: string[] = [];
    machine.start(['ip', '-o', 'monitor', 'address'], (line) => events.push(line));
    const listing = 'ip -o address show dev eth1; ip route show table all; ip rule';
    const isComplete = async (): Promise<boolean> =>
      /^(?=.*inet 10\.8\.0\.1\/)(?=.*inet 10\.8\.0\.100\/)(?=.*192\.0\.2\.0\/24)(?=.*lookup 7)/su.test(
        await machine.run('sh', '-c', listing),
      );
    const seen: (readonly [string, boolean])[] = [];
    for (const [command] of commands) {
      events.length = 0;
      await machine.run('sh', '-c', command);
      await sleep(2000); // neither manager reports when it has finished, and it may delete nothing
      await lab.until(`everything is in place after "${command}"`, isComplete);
      seen.push([command, events.some((line) => line.startsWith('Deleted') && line.includes('10.8.0.100/'))]);
    }
    expect(seen).toEqual(commands);
    expect(lab.log.filter(({ event }) => event.endsWith('.failed')).map(({ msg }) => msg)).toEqual([]);
  });
});
