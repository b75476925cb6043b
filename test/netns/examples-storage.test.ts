/** Follows the READMEs of the examples with a shared or replicated disk, on machines with their own kernels. */
import { copyFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { buildNamesPackage } from '../support/build.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

const nodes = ['n1', 'n2'];
const kernelServer = "Set up the kernel's server";
const other = (node: string): string => (node === 'n1' ? 'n2' : 'n1');

/** Checks the new cluster, and flushes its set-up to disk, as the kernel would within half a minute. */
async function expectReady(cluster: ExampleCluster): Promise<void> {
  await cluster.expectNoWarnings();
  await cluster.expectHealthy();
  await Promise.all(nodes.map((node) => cluster.sh(node, 'sync')));
}

/** Cuts the active node's power, and moves the service back gracefully when that node has returned. */
async function failOverAndBack(
  cluster: ExampleCluster,
  writes: AcknowledgedWrites,
  read: string,
  addressId = 'address',
): Promise<void> {
  const expectNoLoss = async (): Promise<void> => {
    await writes.continue();
    expect(await writes.lost(() => cluster.sh('client', read))).toEqual([]);
  };
  const first = await cluster.holderOf(addressId);
  await writes.continue();
  await cluster.powerOff(first);
  await expectNoLoss();
  expect(await cluster.holderOf(addressId)).toBe(other(first));

  await cluster.expectHealthy();
  await cluster.sh(other(first), 'systole --wait node standby');
  await expectNoLoss();
  expect(await cluster.holderOf(addressId)).toBe(first);
  expect(await cluster.fencedNodes()).toEqual([first]);
}

describeExamples(() => {
  test('mariadb keeps every acknowledged row through a power cut and a move', async () => {
    await using cluster = await ExampleCluster.open('mariadb', { nodes, kernels: { disk: 'shared' } });
    // MariaDB reserves 8 TiB of address space by default, which is more than User-Mode Linux has.
    const limit = String.raw`printf '[mysqld]\nloose-innodb_buffer_pool_size_max=128M\n' >/etc/mysql/conf.d/lab.cnf`;
    await Promise.all(nodes.map((node) => cluster.sh(node, limit)));
    await cluster.follow('Set up');
    await expectReady(cluster);
    const sql = 'timeout 20 mariadb --connect-timeout=2 -h 10.77.0.100 -u app -psecret -N app -e';
    await cluster.sh('client', `${sql} 'CREATE TABLE orders (number INT)'`);
    const writes = new AcknowledgedWrites(cluster.machines.client, `${sql} "INSERT INTO orders VALUES ($i)"`);
    await failOverAndBack(cluster, writes, `${sql} 'SELECT number FROM orders'`);
  });

  test.for([
    ["the kernel's server", kernelServer],
    ['nfs-ganesha', 'Set up nfs-ganesha'],
  ])('nfs with %s keeps an open, locked file and its data through a power cut and a move', async ([, section = '']) => {
    await using cluster = await ExampleCluster.open('nfs', {
      nodes,
      section,
      kernels: { disk: 'shared', hasKernelClient: true },
    });
    await cluster.follow('Prepare the disk');
    await cluster.follow(section);
    await expectReady(cluster);
    // The client fails all writes to this descriptor if it cannot reclaim the lock.
    const open = 'exec 9>/mnt/orders && flock 9 || exit';
    const writes = new AcknowledgedWrites(cluster.machines.client, 'echo $i >&9 && sync --data /mnt/orders', open);
    const read = 'dd if=/mnt/orders iflag=direct bs=1M status=none';
    await failOverAndBack(cluster, writes, read, section === kernelServer ? 'nfs-ip' : 'address');
    if (section === kernelServer) {
      await cluster.sh('n1', 'systole node online n1 n2');
      // With an empty export cache, the kernel's threads wait for rpc.mountd.
      await cluster.sh(await cluster.holderOf('nfs-ip'), 'systemctl kill -s STOP nfs-mountd; exportfs -f');
      await cluster.eventually(async () =>
        expect((await cluster.trySh('n1', 'systole status')).stdout).toContain('health check failed'),
      );
      await writes.continue();
      await cluster.remove('nfs', 'nfs-disk', 'nfs-server', 'nfs-export', 'nfs-ip');
      await cluster.follow('Use the recipe');
      await writes.continue();
      await cluster.patchAndRestart();
      await writes.continue();
      expect(await writes.lost(() => cluster.sh('client', read))).toEqual([]);
      await cluster.expectNoWarnings();
    }
    expect(await cluster.sh('client', 'dmesg')).not.toMatch(/lost \d+ locks|reclaim failed/u);
  });

  test('drbd keeps every completed write through a power cut, a resynchronization, a move and its recipe', async () => {
    const namesPackage = await buildNamesPackage();
    await using cluster = await ExampleCluster.open('drbd', { nodes, kernels: { disk: 'local' } });
    await copyFile(namesPackage, join(cluster.directory, basename(namesPackage)));
    const constraints = (node: string): Promise<string> => cluster.sh(node, 'systole configure show type:location');
    await cluster.follow('Set up');
    await expectReady(cluster);
    const first = await cluster.holderOf('service-ip');
    const second = other(first);
    const writes = new AcknowledgedWrites(
      cluster.lab.machine(first),
      'echo $i >>/srv/db/orders && sync /srv/db/orders /srv/db',
    );
    await writes.continue();

    await cluster.powerOff(first);
    await cluster.holderOf('service-ip', first);
    expect(await writes.lost(() => cluster.sh(second, 'cat /srv/db/orders'))).toEqual([]);
    await cluster.sh(second, 'echo written while alone >/srv/db/note; sync');

    await cluster.eventually(async () => {
      expect(await cluster.sh(second, 'drbdadm dstate db')).toBe('UpToDate/UpToDate');
      expect(await constraints(second)).not.toContain('drbd-fence');
    });
    const isReported = (state: string): Promise<void> =>
      cluster.eventually(async () =>
        expect(await cluster.sh(second, `systole node status-attr ${first} show replication-db-copy`)).toContain(state),
      );
    await cluster.sh(first, 'drbdadm disconnect db');
    await isReported('broken');
    await cluster.eventually(async () => expect(await cluster.sh(first, 'drbdadm dstate db')).toMatch(/^Outdated/u));
    await cluster.sh(first, 'drbdadm connect db');
    await isReported('in-sync');
    await cluster.expectHealthy();
    await cluster.sh(second, 'systole --wait node standby');
    await cluster.holderOf('service-ip', second);
    expect(await cluster.sh(first, 'cat /srv/db/note')).toBe('written while alone');

    await cluster.sh(second, 'systole node online');
    await cluster.remove('service', 'data', 'service-ip', 'copies', 'db-copy');
    await cluster.follow('Use the recipe');
    await cluster.expectHealthy();
    await cluster.patchAndRestart();
    expect(await cluster.sh(await cluster.holderOf('service-ip'), 'cat /srv/db/note')).toBe('written while alone');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
    expect(await cluster.fencedNodes()).toEqual([first]);
  });
});
