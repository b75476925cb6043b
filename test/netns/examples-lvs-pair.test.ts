/** Follows the README of `examples/lvs-pair`. The directors have their own kernels, because IPVS needs them. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directors, Traffic } from '../lab/director-pair.ts';
import { addArbiter } from '../lab/server-setup.ts';
import { root } from '../support/repository.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

const servers = ['web1', 'web2', 'web3'];
const twoServers = servers.slice(0, 2);

/** The lab numbers the real servers after the directors. */
const addresses = Object.fromEntries(
  ['10.77.0.', '10.8.0.'].flatMap((net) => servers.map((_, index) => [`${net}${21 + index}:`, `${net}${3 + index}:`])),
);

async function startWebServers(cluster: ExampleCluster, nodes: readonly string[], port = 80): Promise<void> {
  await copyFile(join(root, 'test/lab/real-server.ts'), join(cluster.directory, 'server.mts'));
  const script = `systemd-run --collect --same-dir --unit=web /usr/lib/systole/bin/node server.mts ${port}`;
  await Promise.all(nodes.map((node) => cluster.sh(node, script)));
}

interface Variant {
  /** The README's section. */
  readonly section: string;
  readonly farm: readonly string[];
  readonly isFenced: boolean;
  /** Whether a planned move loses no request. */
  readonly isSeamless: boolean;
}

/** Sets up a variant. Under traffic, it then moves the address, cuts a director's power, moves it back, and stops a web server. */
async function followAndFail(cluster: ExampleCluster, variant: Variant): Promise<Traffic> {
  const { section, farm, isFenced, isSeamless } = variant;
  await cluster.follow('Prepare the directors');
  await cluster.follow(section);
  await cluster.follow('Check the result');
  await cluster.expectNoWarnings();
  // The kernel would flush the set-up to disk within half a minute.
  await Promise.all(directors.map((node) => cluster.sh(node, 'sync')));
  expect(await cluster.holderOf('address')).toBe('lb1');

  // The guest kernels stall for seconds on a busy host, which is not an outage of the service.
  const traffic = new Traffic(cluster.lab.client, { connections: 4, everyMs: 200, timeoutMs: 10_000 });
  const expectServedBy = (...names: readonly string[]): Promise<void> => {
    const since = Date.now();
    return cluster.eventually(async () => {
      expect([...traffic.from(since)].toSorted()).toEqual(names);
      expect(traffic.alive(since)).toBe(traffic.connections);
    });
  };
  /** Waits until the standby director knows the open connections. */
  const synchronized = (node: string): Promise<void> =>
    cluster.eventually(async () => {
      const count = await cluster.sh(node, 'ipvsadm -Lcn | grep -c ESTABLISHED');
      expect(Number(count)).toBeGreaterThanOrEqual(traffic.connections);
    });
  const moveToSecond = async (): Promise<void> => {
    await synchronized('lb2');
    const movedAt = Date.now();
    await cluster.sh('lb1', 'systole --wait node standby lb1');
    expect(await cluster.holderOf('address')).toBe('lb2');
    await expectServedBy(...farm);
    await cluster.sh('lb1', 'systole --wait node online lb1');
    await synchronized('lb1');
    if (isSeamless) expect(traffic.lost(movedAt)).toBe(0);
  };
  await expectServedBy(...farm);
  await moveToSecond();

  await (isFenced ? cluster.powerOff('lb2') : cluster.lab.powerOff('lb2'));
  await cluster.holderOf('address', 'lb2');
  await expectServedBy(...farm);

  // The director must work again after its reboot, without any manual step.
  if (!isFenced) await cluster.lab.boot('lb2');
  await cluster.eventually(() => cluster.sh('lb1', 'systole status query balancers get-nodes | grep lb2'));
  await cluster.sh('lb1', 'systole cluster wait_for_startup');
  await moveToSecond();
  expect(await cluster.fencedNodes()).toEqual(isFenced ? ['lb2'] : []);

  await cluster.sh('web2', 'systemctl stop web');
  await cluster.eventually(async () => expect(await cluster.sh('lb2', 'ipvsadm -Sn')).not.toMatch(/-r \S+\.4:/u));
  const removedAt = Date.now();
  await traffic.flows(removedAt, 20);
  expect(traffic.refused(removedAt)).toBe(0);
  return traffic;
}

describeExamples(() => {
  test('lvs-pair with direct routing keeps its connections through a move and a power cut', async () => {
    await using cluster = await ExampleCluster.open('lvs-pair', {
      nodes: [...directors, ...servers],
      addresses,
      kernels: { only: directors },
    });
    await startWebServers(cluster, servers);
    await followAndFail(cluster, { section: 'Direct routing', farm: servers, isFenced: true, isSeamless: true });
  });

  test('lvs-pair without fencing keeps its connections through a move and a power cut', async () => {
    await using cluster = await ExampleCluster.open('lvs-pair', {
      nodes: [...directors, ...servers],
      members: directors,
      addresses,
      kernels: { only: directors },
    });
    await startWebServers(cluster, servers);
    const section = 'Direct routing without fencing';
    await followAndFail(cluster, { section, farm: servers, isFenced: false, isSeamless: true });
  });

  test('lvs-pair with NAT keeps its connections through a move and a power cut', async () => {
    await using cluster = await ExampleCluster.open('lvs-pair', {
      nodes: [...directors, ...twoServers, 'arbiter'],
      members: directors,
      addresses,
      kernels: { only: directors, hasSecondNetwork: true },
    });
    await addArbiter(cluster.machines, { cluster: 'lab', member: 'lb1', arbiter: 'arbiter' });
    for (const node of twoServers) await cluster.sh(node, 'ip link set eth0 down');
    await startWebServers(cluster, twoServers, 8080);
    await followAndFail(cluster, { section: 'NAT', farm: twoServers, isFenced: true, isSeamless: false });
  });

  test('lvs-pair with tunnels keeps its connections through a move and a power cut, and has a sorry server', async () => {
    // The real servers need their own kernels too, for the tunnel device.
    await using cluster = await ExampleCluster.open('lvs-pair', {
      nodes: [...directors, ...twoServers],
      addresses,
      kernels: {},
    });
    await startWebServers(cluster, twoServers);
    const variant = { section: 'Tunnels', farm: twoServers, isFenced: true, isSeamless: false };
    const traffic = await followAndFail(cluster, variant);

    await startWebServers(cluster, ['lb2']);
    const stoppedAt = Date.now();
    await cluster.sh('web1', 'systemctl stop web');
    await cluster.eventually(async () => expect(traffic.from(stoppedAt)).toContain('lb2'));
  });
});
