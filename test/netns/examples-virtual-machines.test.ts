/** Follows the READMEs of the examples with libvirt. */
import { expect, test, vi } from 'vitest';
import { debianRoot } from '../lab/debian-roots.ts';
import { guestAddress, guestBootMs, guestPackages, startGuest } from '../lab/libvirt-guest.ts';
import { commonPackages, describeExamples, ExampleCluster } from './example-cluster.ts';

const nodes = ['n1', 'n2'];

const inGuest = (cluster: ExampleCluster, command: string): Promise<string> =>
  cluster.sh('n1', `ssh -o ConnectTimeout=10 ${guestAddress} '${command}'`);

const bootId = (cluster: ExampleCluster): Promise<string> => inGuest(cluster, 'cat /proc/sys/kernel/random/boot_id');

const page = (cluster: ExampleCluster): Promise<string> =>
  cluster.sh('client', `curl -sSf -m 5 http://${guestAddress}/`);

const afterBoot = <T>(check: () => Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: guestBootMs, interval: 2000 });

const writePage = 'echo hello >/var/www/html/index.html && sync';

describeExamples(() => {
  test('virtual-machine adopts and live-migrates a running machine, and boots it elsewhere after a power cut', async () => {
    await using cluster = await ExampleCluster.open('virtual-machine', { nodes, formsCluster: false });
    await using _guest = await startGuest(cluster.machines, await debianRoot(commonPackages(), guestPackages));
    await cluster.form('web', nodes);
    const firstBoot = await bootId(cluster);
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();

    await cluster.follow('Test a live migration');
    expect(await bootId(cluster)).toBe(firstBoot);
    expect(await cluster.sh('n1', 'virsh list --all --name')).toBe('');
    expect(await cluster.fencedNodes()).toEqual([]);

    await inGuest(cluster, writePage);
    await cluster.powerOff('n2');
    expect(await cluster.holderOf('vm1')).toBe('n1');
    expect(await afterBoot(() => page(cluster))).toBe('hello');
    expect(await afterBoot(() => bootId(cluster))).not.toBe(firstBoot);
    await cluster.expectHealthy();
    expect(await cluster.sh('n2', 'virsh list --all --name')).toBe('');

    await cluster.sh('n1', 'systole --wait resource stop vm1');
    expect(await cluster.sh('n1', 'tail /var/log/libvirt/qemu/vm1-console.log')).toContain('Power down');
  });

  test('guest-node restarts nginx in the guest, keeps it during a live migration, and recovers it after a power cut', async () => {
    await using cluster = await ExampleCluster.open('virtual-machine', { nodes, formsCluster: false });
    await using _guest = await startGuest(cluster.machines, await debianRoot(commonPackages(), guestPackages));
    await cluster.form('web', nodes);
    await cluster.follow('Set up');
    await cluster.continueWith('guest-node');
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await inGuest(cluster, writePage);
    expect(await page(cluster)).toBe('hello');

    const firstBoot = await bootId(cluster);
    await inGuest(cluster, 'systemctl kill -s KILL nginx');
    await cluster.eventually(() => page(cluster));
    await cluster.sh('n1', 'systole --wait resource cleanup www');
    const serverPid = (): Promise<string> => inGuest(cluster, 'pgrep -o nginx');
    const pid = await serverPid();
    await cluster.sh('n1', 'systole --wait resource move vm1 n2');
    expect(await cluster.holderOf('vm1')).toBe('n2');
    expect([await bootId(cluster), await serverPid()]).toEqual([firstBoot, pid]);

    await cluster.powerOff('n2');
    expect(await cluster.holderOf('vm1')).toBe('n1');
    expect(await afterBoot(() => page(cluster))).toBe('hello');
    await cluster.eventually(async () =>
      expect(await cluster.sh('n1', 'systole status query www get-nodes')).toBe('g1'),
    );
    await cluster.expectHealthy();
  });
});
