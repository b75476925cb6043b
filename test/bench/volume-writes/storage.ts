/** Three file systems on the disk of a guest kernel. Two of them are replicated to a second guest. */
import { join } from 'node:path';
import { Lab } from '../../lab/cluster.ts';
import { run } from '../../lab/command.ts';
import { KernelMachine } from '../../lab/kernel-machine.ts';
import { root } from '../../support/repository.ts';

export const devices = { 'plain disk': '/dev/mapper/plain', DRBD: '/dev/drbd0', volume: '/dev/drbd1' } as const;

const nodes = ['n1', 'n2'];
const partitions = ['plain', 'manual', 'volume'];
const partitionSectors = 512 * 2048;

export const sh = (lab: Lab, node: string, script: string): Promise<string> =>
  lab.machine(node).run('sh', '-ec', script);

/** `directory` receives the disks. */
export async function openGuests(directory: string): Promise<Lab> {
  const diskOf = (node: string): string => join(directory, `${node}.img`);
  await run(['truncate', '-s', String(partitions.length * partitionSectors * 512), ...nodes.map(diskOf)]);
  return Lab.open({
    nodes,
    build: (node, { network, folder }) =>
      new KernelMachine(node, {
        networks: [network],
        number: nodes.indexOf(node) + 1,
        disk: diskOf(node),
        folder: join(folder, node),
      }),
  });
}

function manualResource(lab: Lab): string {
  const hosts = nodes.map((node) => `on ${node} { address ${lab.address(node)}:7789; }`).join(' ');
  return `resource manual { device ${devices.DRBD}; disk /dev/mapper/manual; meta-disk internal; protocol C; ${hosts} }`;
}

/** A script that prints the DRBD resource as the volume agent generates it. */
function printVolumeResource(lab: Lab): string {
  const copies = nodes.map((node) => `${node},${lab.address(node)},1,/dev/mapper/volume`).join(' ');
  return `agent_directory=${join(root, 'packages/ra/agents/volume')}
    OCF_RESKEY_name=bench OCF_RESKEY_minor=1 OCF_RESKEY_port=7800 OCF_RESKEY_secret=secret OCF_RESKEY_copies='${copies}'
    for file in ../ocf settings drbd; do . "$agent_directory/$file.sh"; done
    self=$(uname -n); read_copies; configuration_for "$own_disk"; printf %s "$configuration"`;
}

export async function createStorage(lab: Lab): Promise<void> {
  const mappings = partitions.map(
    (name, index) =>
      `dmsetup create --noudevsync ${name} --table '0 ${partitionSectors} linear /dev/ubda ${index * partitionSectors}'`,
  );
  // User-Mode Linux truncates the oversized frames of TCP segmentation offload.
  const prepare = `ip link set eth0 gso_max_segs 1
    modprobe -a dm-mod drbd hmac sha256
    ${mappings.join('\n')}
    dmsetup mknodes
    echo 'global { usage-count no; } ${manualResource(lab)}' >/etc/drbd.conf
    (set +e; ${printVolumeResource(lab)}) >>/etc/drbd.conf
    drbdadm create-md all; drbdadm up all`;
  await Promise.all(nodes.map((node) => sh(lab, node, prepare)));
  await sh(lab, 'n1', 'drbdadm wait-connect all; drbdadm new-current-uuid --clear-bitmap all; drbdadm primary all');
  // Lazy initialization would write in the background of the measurement.
  for (const device of Object.values(devices))
    await sh(lab, 'n1', `mkfs.ext4 -q -b 4096 -m 1 -E nodiscard,assume_storage_prezeroed=1 ${device} 500M`);
}

export async function assertReplicating(lab: Lab): Promise<void> {
  const state = await sh(lab, 'n1', 'cat /proc/drbd');
  if (state.match(/cs:Connected ro:Primary\/Secondary ds:UpToDate\/UpToDate C/gu)?.length !== 2)
    throw new Error(`replication was interrupted:\n${state}`);
}
