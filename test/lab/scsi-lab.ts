/**
 * A lab with an iSCSI disk that supports SCSI-3 persistent reservations. `n1` and `n2` run their own kernels and see the disk as
 * /dev/sda. A third member, `vote`, has no access to it.
 */
import { join } from 'node:path';
import { Lab } from './cluster.ts';
import { KernelMachine } from './kernel-machine.ts';
import type { Machine } from './namespaces.ts';

const diskUsers = ['n1', 'n2'];
const nodes = ['vote', ...diskUsers];
const serverAddress = '10.77.0.50';
const targetName = 'iqn.2026-01.lab:disk';

/** Exports a file through the kernel's iSCSI target (LIO). */
const serveDisk = `set -e
modprobe -a target_core_mod target_core_file iscsi_target_mod
mount -t configfs configfs /sys/kernel/config
cd /sys/kernel/config/target
portal=iscsi/${targetName}/tpgt_1
mkdir -p /var/target/pr
truncate -s 64M /disk.img
mkfs.ext4 -q /disk.img
mkdir -p core/fileio_0/disk
echo fd_dev_name=/disk.img,fd_dev_size=67108864 >core/fileio_0/disk/control
echo 1 >core/fileio_0/disk/enable
mkdir -p $portal/lun/lun_0 $portal/np/${serverAddress}:3260
ln -s /sys/kernel/config/target/core/fileio_0/disk $portal/lun/lun_0/disk
cd $portal/attrib
echo 0 >authentication
echo 1 >generate_node_acls
echo 0 >demo_mode_write_protect
echo 1 >cache_dynamic_acls
echo 1 >../enable`;

const attachDisk = (node: string): string => `set -e
modprobe -a iscsi_tcp sd_mod sg
mkdir -p /run/lock/iscsi /run/cluster
echo InitiatorName=iqn.2026-01.lab:${node} >/etc/iscsi/initiatorname.iscsi
iscsid
iscsiadm -m discovery -t st -p ${serverAddress}
iscsiadm -m node -l
for _ in $(seq 100); do [ ! -b /dev/sda ] || exit 0; sleep 0.1; done
exit 1`;

/** The storage server, which is not a cluster member. It boots when the first node needs the disk. */
class DiskServer {
  readonly #lab: Lab;
  #machine: Promise<Machine> | undefined;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  boot(): Promise<Machine> {
    return (this.#machine ??= this.#boot());
  }

  async #boot(): Promise<Machine> {
    const { network, folder } = this.#lab;
    const machine = new KernelMachine('disk', { networks: [network], folder: join(folder, 'disk'), number: 3 });
    await machine.boot();
    await network.connect(machine, `${serverAddress}/24`);
    await machine.run('sh', '-c', serveDisk);
    return machine;
  }

  async powerOff(): Promise<void> {
    await (await this.#machine)?.powerOff();
  }
}

export class ScsiLab implements AsyncDisposable {
  readonly lab: Lab;
  readonly #server: DiskServer;

  private constructor(lab: Lab, server: DiskServer) {
    this.lab = lab;
    this.#server = server;
  }

  /** Boots the machines and starts the daemons, with no resources configured. */
  static async open(): Promise<ScsiLab> {
    let server: DiskServer | undefined;
    const lab = await Lab.open({
      nodes: [...diskUsers, 'vote'],
      timing: { profile: 'wan' },
      agents: ['/usr/lib/ocf'],
      build: (node, of) => {
        server ??= new DiskServer(of);
        const number = diskUsers.indexOf(node) + 1;
        return number === 0
          ? undefined
          : new KernelMachine(node, { networks: [of.network], folder: join(of.folder, node), number });
      },
      wire: async (machine) => {
        if (!diskUsers.includes(machine.name)) return;
        await server?.boot();
        await machine.run('sh', '-c', attachDisk(machine.name));
      },
    });
    const scsi = new ScsiLab(lab, server ?? new DiskServer(lab));
    try {
      await Promise.all(nodes.map((node) => lab.startDaemon(node)));
      await scsi.settled();
    } catch (error) {
      await scsi[Symbol.asyncDispose]();
      throw error;
    }
    return scsi;
  }

  async settled(): Promise<void> {
    await this.lab.settled(nodes, 120_000);
  }

  /** Waits until the cluster is idle and the resource runs on the node. */
  async runsOn(resource: string, node: string): Promise<void> {
    const isRunning = async (): Promise<boolean> => {
      const status = await this.lab.status('vote');
      const row = status?.resources.find(({ id, rsc }) => (id ?? rsc) === resource);
      return status?.transition.state === 'idle' && row?.role === 'Started' && row.nodes[0] === node;
    };
    await this.lab.until(`${resource} runs on ${node}`, isRunning, 150_000, 500);
  }

  /** Whether the disk accepts a direct write from the node. */
  async canWrite(node: string): Promise<boolean> {
    const write = ['dd', 'if=/dev/zero', 'of=/dev/sda', 'bs=4096', 'count=1', 'seek=16000', 'oflag=direct'];
    return (await this.lab.machine(node).tryRun(write)).code === 0;
  }

  /** The reservation keys registered on the disk, sorted, in hexadecimal without a prefix. */
  async keys(node: string): Promise<readonly string[]> {
    // The first command after another node's reservation change fails with a unit attention; sg_turs clears it.
    const listing = await this.lab.machine(node).run('sh', '-c', 'sg_turs /dev/sda; sg_persist -n -i -k -d /dev/sda');
    return (listing.match(/(?<=^\s+0x)\w+$/gm) ?? []).toSorted();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.powerOff();
    await this.lab.close();
  }
}
