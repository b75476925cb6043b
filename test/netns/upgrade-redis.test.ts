/** The package of the latest release is upgraded under a client that writes to Redis, as that release's recipe has set it up. */
import process from 'node:process';
import { beforeAll, describe, expect, test } from 'vitest';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';
import { type Fault, faults } from '../service-faults/faults.ts';
import { serviceAddress, type Setup } from '../service-faults/setup.ts';
import { redis } from '../service-faults/setups/redis.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { drainAndUpgrade, installOldPackage, restartInPlace } from './upgrade-steps.ts';

const prepareServer = `
systemctl mask redis-server
printf '%s\\n' 'bind 0.0.0.0' 'masterauth secret' 'appendonly yes' 'repl-diskless-sync-delay 0' >>/etc/redis/redis.conf`;

/** Each server's `run_id`, which changes when it restarts, and the number of full copies that it has sent. */
const servers = (cluster: SystemdCluster): Promise<string[]> =>
  Promise.all(
    cluster.nodes.map((node) =>
      cluster.sh(node, "REDISCLI_AUTH=secret redis-cli INFO | grep -E '^(run_id|sync_full):'"),
    ),
  );

async function withoutRestartOrCopy(cluster: SystemdCluster, change: () => Promise<unknown>): Promise<void> {
  const before = await servers(cluster);
  await change();
  await cluster.lab.settled(cluster.nodes);
  expect(await servers(cluster)).toEqual(before);
}

const inPlace: Fault = {
  name: 'in place',
  outageMsMax: 0,
  inject: ({ cluster, active }) =>
    withoutRestartOrCopy(cluster, async () => {
      // The changelog asks for the primary's node last.
      for (const node of [...cluster.nodes.filter((one) => one !== active), active])
        await cluster.sh(node, `apt-get -y install /root/systole.deb\n${restartInPlace(node)}`);
    }),
};

const nodeByNode: Fault = {
  name: 'node by node',
  inject: async ({ cluster }) => {
    for (const node of cluster.nodes) await cluster.sh(node, drainAndUpgrade);
  },
};

const encryption: Fault = {
  name: 'encryption',
  inject: ({ cluster, active }) => withoutRestartOrCopy(cluster, () => cluster.sh(active, 'systole redis setup --tls')),
};

const skipped = skipIf(notHere, needs('ipmi_sim', 'fence_ipmilan', ...redis.needs).unmet, await withoutRelease());

describe('a Redis database of the latest release', { ...skipped, timeout: 1_200_000 }, () => {
  let oldPackage: string;
  let newPackage: string;
  beforeAll(async () => {
    oldPackage = (await buildReleased()).debianPackage;
    newPackage = await buildDebianPackage();
  }, 600_000);

  const releasedSetup = (nodes: readonly string[]): Setup => ({
    ...redis,
    nodes,
    resource: 'store',
    install: async (cluster, cleanUp) => {
      await cluster.onAll(installOldPackage(oldPackage, newPackage));
      await redis.install(cluster, cleanUp);
      await cluster.onAll(prepareServer);
    },
    configure: `systole --force script run redis ip=${serviceAddress} cidr_netmask=24 nic=eth0`,
  });

  test.for([
    { upgrade: inPlace, nodes: ['n1', 'n2', 'n3'] },
    { upgrade: nodeByNode, nodes: ['n1', 'n2'] },
  ])('is upgraded $upgrade.name, loses no write, and then fails over', async ({ upgrade, nodes }) => {
    const steps: readonly Fault[] = [
      { ...upgrade, lostWritesMax: 0 },
      { ...encryption, lostWritesMax: 0 },
      ...faults.filter(({ name }) => name.startsWith('power cut')),
    ];
    expect(steps).toHaveLength(3);
    for await (const { fault, outageMs, violations } of runFaults(releasedSetup(nodes), steps, oldPackage)) {
      process.stdout.write(`${fault}: requests failed for ${Math.round(outageMs)} ms\n`);
      expect(violations, fault).toEqual({});
    }
  });
});
