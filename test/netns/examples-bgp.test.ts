/** Follows the README of `examples/bgp`. The client plays the router. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../support/repository.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

const nodes = ['n1', 'n2'];

const nextHops = async (cluster: ExampleCluster): Promise<readonly string[]> => {
  const route = await cluster.sh('client', 'ip route show 192.0.2.100');
  return nodes.filter((node) => route.includes(`via ${cluster.lab.address(node)} `));
};

/** Waits until the router sends the traffic to exactly these nodes, and the service responds. */
const routedTo = (cluster: ExampleCluster, ...expected: readonly string[]): Promise<void> =>
  cluster.eventually(async () => {
    expect(await nextHops(cluster)).toEqual(expected);
    expect(expected).toContain(await cluster.sh('client', 'curl -sm 2 http://192.0.2.100:8080/'));
  });

const installService = `cat >/etc/systemd/system/shop.service <<END
[Service]
ExecStart=/usr/lib/systole/bin/node $PWD/server.mjs 8080 /run/shop.pid
END
touch /etc/shop.conf; systemctl start shop`;

async function setUp(cluster: ExampleCluster): Promise<void> {
  await copyFile(join(root, 'examples/web/server.mjs'), join(cluster.directory, 'server.mjs'));
  const routerFile = join(root, 'examples/bgp/router.conf');
  await cluster.sh('client', `mkdir -p /run/bird; bird -c ${routerFile} </dev/null >/dev/null 2>&1`);
  for (const node of nodes) await cluster.sh(node, installService);
  await cluster.follow('Set up');
}

describeExamples(() => {
  test('bgp with one holder follows a lost session and a power cut', async () => {
    await using cluster = await ExampleCluster.open('bgp', { nodes });
    await setUp(cluster);
    for (const node of nodes) await cluster.sh(node, 'systemctl stop shop');
    await cluster.follow('One holder');
    await cluster.expectNoWarnings();
    const first = await cluster.holderOf('address');
    await routedTo(cluster, first);

    await cluster.sh(first, 'birdc disable uplink');
    const second = await cluster.holderOf('address', first);
    await routedTo(cluster, second);
    await cluster.eventually(async () => expect(await cluster.sh(first, 'ip address show to 192.0.2.100')).toBe(''));
    await cluster.sh(first, 'birdc enable uplink');

    await cluster.lab.powerOff(second);
    await routedTo(cluster, first);
  });

  test('bgp with anycast withdraws a node whose service stops or that loses power', async () => {
    await using cluster = await ExampleCluster.open('bgp', { nodes });
    await setUp(cluster);
    await cluster.follow('Anycast');
    await cluster.expectNoWarnings();
    await routedTo(cluster, 'n1', 'n2');

    await cluster.sh('n1', 'systemctl stop shop');
    await routedTo(cluster, 'n2');
    await cluster.sh('n1', 'systemctl start shop');
    await routedTo(cluster, 'n1', 'n2');

    await cluster.lab.powerOff('n2');
    await routedTo(cluster, 'n1');
  });
});
