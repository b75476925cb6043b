/** Follows the READMEs of the examples with machines outside the cluster: a remote node, and another site. */
import { expect, test, vi } from 'vitest';
import { shareSshKey } from '../lab/server-setup.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

const serves = (cluster: ExampleCluster, address: string): Promise<void> =>
  cluster.eventually(async () => expect(await cluster.sh('client', `curl -sSf -m 2 http://${address}/`)).toBe('hello'));

describeExamples(() => {
  test('remote-node keeps its web server when the connected member fails, and is fenced when it is disconnected', async () => {
    const members = ['n1', 'n2', 'n3'];
    await using cluster = await ExampleCluster.open('remote-node', {
      nodes: [...members, 'r1'],
      members,
      formsCluster: false,
    });
    const { lab } = cluster;
    await shareSshKey(cluster.machines);
    await cluster.form('web', members);
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
    await serves(cluster, '10.77.0.100');

    const serverPid = (): Promise<string> => cluster.sh('r1', 'pgrep -o nginx');
    const pid = await serverPid();
    const connected = await cluster.holderOf('r1');
    await cluster.powerOff(connected);
    await cluster.holderOf('r1', connected);
    await cluster.expectHealthy();
    expect(await serverPid()).toBe(pid);

    // Unlike a cut cable, this outlasts the reboot.
    await cluster.fail('r1', async () => {
      for (const member of members) await lab.network.block('r1', member);
    });
    await cluster.holderOf('www', 'r1');
    await serves(cluster, '10.77.0.100');

    await lab.network.unblock();
    await cluster.eventually(async () => expect(await cluster.holderOf('www')).toBe('r1'));
    await serves(cluster, '10.77.0.100');
    await cluster.expectHealthy();
  });

  test('two-sites fails over within a site, and to the other site once the first has stopped', async () => {
    const [north, south] = [
      ['n1', 'n2'],
      ['s1', 's2'],
    ];
    await using cluster = await ExampleCluster.open('two-sites', {
      nodes: [...north, ...south, 'a1'],
      members: south,
      formsCluster: false,
      addresses: { '192.0.2.': '10.77.0.', '198.51.100.': '10.77.0.', '203.0.113.': '10.77.0.' },
    });
    const { lab } = cluster;
    await shareSshKey(cluster.machines);
    // The lab has one network. Multicast must not cross between the sites.
    await Promise.all([cluster.form('north', north), cluster.form('south', south, '--multicast 239.255.77.2')]);
    await cluster.follow('Set up');
    for (const node of ['n1', 's1']) await cluster.expectNoWarnings(node);
    await cluster.follow('Move the service');
    const runsIn = async (site: readonly string[]): Promise<boolean> =>
      (await Promise.all(site.map((node) => lab.machine(node).tryRun(['pgrep', 'nginx'])))).some(
        ({ code }) => code === 0,
      );
    expect(await runsIn(north)).toBe(false);

    const active = await cluster.holderOf('www');
    await cluster.powerOff(active);
    await cluster.holderOf('www', active);
    await serves(cluster, '10.77.0.101');
    await cluster.expectHealthy();
    expect(await runsIn(north)).toBe(false);

    for (const inside of south)
      for (const outside of [...north, 'a1']) {
        await lab.network.block(inside, outside);
        await lab.network.block(outside, inside);
      }
    await vi.waitUntil(() => runsIn(north), { timeout: 300_000, interval: 500 });
    expect(await runsIn(south)).toBe(false);
    await serves(cluster, '10.77.0.100');
  });
});
