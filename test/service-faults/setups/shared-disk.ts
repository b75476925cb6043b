/** A loop device that all machines see as /dev/sdb. */
import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { run } from '../../lab/command.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';

/** The machines have no udev, so the device file and the link for `label` are created at each boot. */
export async function attachSharedDisk(
  cluster: SystemdCluster,
  cleanUp: AsyncDisposableStack,
  label: string,
): Promise<void> {
  const image = join(cluster.machines.shared, 'disk');
  await run(['truncate', '-s', '250M', image]);
  const loop = (await run(['losetup', '--find', '--show', image])).trim();
  // The kernel detaches the device when it is closed, even if this process is killed.
  cleanUp.use(await open(loop));
  await run(['losetup', '--detach', loop]);
  const deviceNumber = readFileSync(`/sys/block/${basename(loop)}/dev`, 'utf8').trim();
  await cluster.onAll(`
echo 'b /dev/sdb 0660 root disk - ${deviceNumber}' >/etc/tmpfiles.d/sdb.conf
echo 'L /dev/disk/by-label/${label} - - - - /dev/sdb' >>/etc/tmpfiles.d/sdb.conf
echo 'ExecStart=systemd-tmpfiles --create sdb.conf' >>/etc/systemd/system/systemd-tmpfiles-setup.service.d/lab.conf
systemd-tmpfiles --create sdb.conf`);
}
