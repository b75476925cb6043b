import { describe, expect, test } from 'vitest';
import { ManagementBoards } from '../lab/management-boards.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster, type TestCluster } from './cluster.ts';

const needed = ['/usr/bin/ipmi_sim', '/usr/bin/ipmitool', '/usr/sbin/fence_ipmilan', '/usr/bin/nc'];
const reason = notHere ?? needs(...needed).unmet;

const nodes = ['n1', 'n2', 'n3'] as const;
const service = `
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=5s timeout=10s
location address-on-n3 address 50: n3
rsc_defaults resource-stickiness=100
property fencing-enabled=false
`;

/** Runs `body` on a cluster with one BMC per node and the address on n3. `devices` returns further configuration. */
async function withBoards(
  devices: (boards: ManagementBoards) => readonly string[],
  body: (cluster: TestCluster, boards: ManagementBoards) => Promise<void>,
): Promise<void> {
  await using cluster = await openCluster(service, { nodes, settings: { timing: { profile: 'wan' } } });
  const { lab } = cluster;
  const boards = new ManagementBoards(lab);
  await boards.open();
  try {
    const text = [...devices(boards), 'property fencing-enabled=true', ''].join('\n');
    const file = await lab.file('devices.crm', text.replace('POWER', lab.power.socketPath));
    await lab.systole('n1', '--wait', 'configure', 'load', 'update', file);
    expect(await cluster.runsOn('address')).toBe('n3');
    await body(cluster, boards);
  } finally {
    await boards.close();
  }
}

const onePerNode = (parameters: string) => (boards: ManagementBoards) =>
  nodes.map((node) => boards.device(node, parameters));

/** Waits until the command's output matches. */
const shows = ({ lab }: TestCluster, node: string, command: string, pattern: RegExp): Promise<unknown> =>
  lab.until(
    `${command} on ${node} shows ${pattern.source}`,
    async () => pattern.test((await lab.trySystole(node, command.split(' '))).stdout),
    90_000,
    500,
  );

const switched = ({ lab }: TestCluster): readonly string[] =>
  lab.power.log.filter(({ command }) => command !== 'status').map(({ command, node }) => `${command} ${node}`);

describe('the unmodified fence_ipmilan', skipIf(reason), () => {
  test('recovers the address of a machine that never powers on, and proves the device when the machine returns', () =>
    withBoards(onePerNode('power_wait=0 pcmk_on_timeout=8s'), async (cluster, boards) => {
      const { lab } = cluster;
      const before = await lab.systole('n1', 'resilience');
      expect(before).toMatch(/n3 +never tested +→ systole stonith prove n3/);
      expect(before).toContain('IPMI alone does not survive the loss of power to both a node and its BMC');
      const shared = await lab.trySystole('n1', [
        '--force',
        'resource',
        'param',
        'power-n1',
        'set',
        'pcmk_host_list',
        'n1 n3',
      ]);
      expect(shared.stderr).toContain('fence_ipmilan controls only the one machine at its address');

      await boards.delayPowerOn('n3', Infinity);
      await lab.network.cut('n3');
      await cluster.runsOn('address', 'n1', 'n3');
      expect(switched(cluster)).toEqual(['off n3']);
      expect(cluster.watch.overlaps()).toEqual([]);
      await shows(cluster, 'n2', 'status', /n3 stays powered off after fencing[^]*systole node power on n3/);
      expect(await lab.systole('n2', 'node', 'power', 'status', 'n3')).toContain('n3 is powered off');

      await boards.delayPowerOn('n3', 0);
      await lab.network.unblock();
      expect(await lab.systole('n2', 'node', 'power', 'on', 'n3')).toContain('n3 was powered on');
      await shows(cluster, 'n2', 'resilience', /n3 +proven on \d{4}-\d\d-\d\d +by power-n3/);
      expect(await lab.systole('n2', 'status')).not.toContain('stays powered off');
    }));

  test('is proven without an outage by the command that resilience shows', () =>
    withBoards(onePerNode(''), async (cluster) => {
      const { lab } = cluster;
      expect(await lab.systole('n1', '--force', 'stonith', 'prove', 'n3')).toContain('fencing of n3 is proven');
      expect(switched(cluster)).toEqual(['off n3', 'on n3']);
      const events = lab.log.filter(({ node }) => node === 'n1').map(({ msg }) => msg);
      const position = (text: RegExp): number => events.findLastIndex((line) => text.test(line));
      expect(position(/^start of address on n[12] done/)).toBeLessThan(position(/^n3 was fenced/));
      expect((await lab.settled(nodes)).nodes).not.toContainEqual(expect.objectContaining({ standby: true }));

      await lab.systole('n1', '--wait', 'cluster', 'stop', '--all');
      await Promise.all(nodes.map((node) => lab.powerOff(node)));
      await Promise.all(nodes.map((node) => lab.boot(node)));
      await shows(cluster, 'n2', 'resilience', /n3 +proven on/);
      await lab.settled(nodes);
      await lab.systole('n1', 'resource', 'param', 'power-n3', 'set', 'power_wait', '1');
      await shows(cluster, 'n2', 'resilience', /n3 +never tested/);
    }));

  test('is completed by the last node if the node that was to power the machine on is lost', () =>
    withBoards(onePerNode(''), async (cluster, boards) => {
      const { lab } = cluster;
      await boards.delayPowerOn('n3', Infinity);
      await lab.network.cut('n3');
      await shows(cluster, 'n1', 'status', /waiting for power-n3 to power it on/);
      const [, executor = ''] =
        /by the device power-n3 from (\w+)/.exec(lab.log.map(({ msg }) => msg).join('\n')) ?? [];
      await lab.powerOff(executor);
      await lab.network.unblock();
      await boards.delayPowerOn('n3', 0);
      await lab.until('n3 is powered on', () => lab.machine('n3').isOn, 30_000);
    }));

  test("leaves a machine off if an operator's power-off overtakes a slow power-on", () =>
    withBoards(onePerNode(''), async (cluster, boards) => {
      const { lab } = cluster;
      await boards.delayPowerOn('n3', 12);
      await lab.systole('n1', 'node', 'fence', 'n3');
      await lab.systole('n2', 'node', 'power', 'off', 'n3');
      expect(switched(cluster)).toEqual(['off n3', 'on n3', 'off n3']);
    }));

  test('is distrusted if it controls another machine, and the node is fenced by the next level', () =>
    withBoards(
      (boards) => [
        boards.device('n3').replace(boards.address('n3'), boards.spareAddress),
        'primitive pdu stonith:fence_netns params socket=POWER op monitor interval=60s',
        'fencing_topology n3: power-n3 pdu',
      ],
      async (cluster) => {
        const { lab } = cluster;
        await lab.signalDaemon('n3', 'STOP');
        await cluster.runsOn('address', 'n1', 'n3');
        expect(switched(cluster)).toEqual([]);
        await lab.signalDaemon('n3', 'CONT');
        await shows(cluster, 'n1', 'status', /power-n3 reported that it had fenced n3, but n3 kept running/);
        await shows(cluster, 'n1', 'resilience', /n3 +proven on \S+ +by pdu/);
        expect(switched(cluster)).toEqual(['off n3', 'on n3']);
        await lab.systole('n1', 'stonith', 'trust', 'power-n3', 'n3');
        expect(await lab.systole('n1', 'status')).not.toContain('kept running');
      },
    ));
});
