/** Gives each systemd machine its own data disk, which loses all unsynchronized writes in a power cut. */
import { readFileSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import process from 'node:process';
import { run } from './command.ts';
import type { SystemdCluster } from './systemd-cluster.ts';

export const dataDiskNeeds: readonly string[] = ['losetup', 'mkfs.ext4', 'xfs_io'];

/** The machines have no udev, so fstab cannot be used. */
const unit = (deviceNumber: string, directory: string): string => `[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mknod /dev/data b ${deviceNumber.replace(':', ' ')}
ExecStart=mount -o discard /dev/data ${directory}
[Install]
WantedBy=sysinit.target`;

/** Moves `directory` to the new disk on every node. `cleanUp` must be disposed after the machines are off. */
export async function addDataDisks(
  cluster: SystemdCluster,
  directory: string,
  size: string,
  cleanUp: AsyncDisposableStack,
): Promise<void> {
  const { lab } = cluster;
  const devices = new Set<number>();
  for (const node of cluster.nodes) {
    const image = join(cluster.machines.shared, `data-${node}`);
    await cluster.sh(node, `mkfs.ext4 -q -E root_owner=$(stat -c %u:%g ${directory}) -d ${directory} ${image} ${size}`);
    const loop = (await run(['losetup', '--find', '--show', image])).trim();
    // The kernel detaches the device when it is closed, even if this process is killed.
    cleanUp.use(await open(loop));
    await run(['losetup', '--detach', loop]);
    devices.add(statSync(loop).rdev);
    const text = unit(readFileSync(`/sys/block/${basename(loop)}/dev`, 'utf8').trim(), directory);
    await cluster.sh(node, `echo '${text}' >/etc/systemd/system/data.service; systemctl enable --now data`);
  }

  /** Undefined if the machine is off, or has not mounted its disk yet. */
  async function openDisk(node: string): Promise<FileHandle | undefined> {
    const machine = lab.machine(node);
    if (!machine.isOn) return undefined;
    const handle = await open(`/proc/${machine.pid}/root${directory}`).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT' && error.code !== 'ESRCH') throw error;
    });
    if (handle !== undefined && devices.has((await handle.stat()).dev)) return handle;
    await handle?.close();
    return undefined;
  }

  // The kernel would flush the file system when the machine disappears. An open handle delays that until it is shut down.
  const powerOff = lab.powerOff.bind(lab);
  lab.powerOff = async (node) => {
    await using disk = await openDisk(node);
    await powerOff(node);
    if (disk !== undefined) await run(['xfs_io', '-r', '-x', '-c', 'shutdown', `/proc/${process.pid}/fd/${disk.fd}`]);
  };
}
