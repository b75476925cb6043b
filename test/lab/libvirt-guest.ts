/**
 * A libvirt virtual machine, `vm1`, that runs Debian with Systole and nginx from a shared disk. QEMU emulates its CPU, so the lab
 * needs no KVM.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run, until } from './command.ts';
import type { InstalledMachines } from './installed-machines.ts';
import { atEveryBoot, attachSharedDisk, onAll, shareSshKey } from './server-setup.ts';

export const guestAddress = '10.77.0.21';

/** What the guest's root file system must contain, besides systemd and udev. */
export const guestPackages = ['linux-image-cloud-amd64', 'nginx', 'openssh-server'];

/** An emulated boot on a busy host. */
export const guestBootMs = 240_000;

const disk = '/dev/disk/by-id/vm1';

const buildDisk = `
base=$1 directory=$2 package=$3 key=$4 root=$2/root
mkdir -p "$root" "$directory/upper" "$directory/work"
mount -t overlay -o "lowerdir=$base,upperdir=$directory/upper,workdir=$directory/work" overlay "$root"
dpkg --root="$root" --install "$package"
install -D -m 600 "$key" "$root/root/.ssh/authorized_keys"
echo g1 >"$root/etc/hostname"
echo '127.0.0.1 localhost g1' >"$root/etc/hosts"
: >"$root/etc/resolv.conf"
printf '[Match]\\nType=ether\\n[Network]\\nAddress=${guestAddress}/24\\nLinkLocalAddressing=no\\n' >"$root/etc/systemd/network/lan.network"
systemctl --root="$root" enable systemd-networkd
rm -rf "$root/etc/systemd/system/timers.target.wants"
cp "$root"/boot/vmlinuz-* "$directory/kernel"
cp "$root"/boot/initrd.img-* "$directory/initrd"
mkfs.ext4 -q -d "$root" "$directory/disk.img" 2G
`;

const definition = (directory: string): string => `<domain type='qemu'>
  <name>vm1</name>
  <memory unit='MiB'>512</memory>
  <os>
    <type arch='x86_64' machine='pc'>hvm</type>
    <kernel>${directory}/kernel</kernel>
    <initrd>${directory}/initrd</initrd>
    <cmdline>root=/dev/vda rw console=ttyS0 mitigations=off apparmor=0 cryptomgr.notests</cmdline>
  </os>
  <features><acpi/></features>
  <cpu><model>Nehalem</model></cpu>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='block'><driver name='qemu' type='raw' cache='none'/><source dev='${disk}'/><target dev='vda' bus='virtio'/></disk>
    <interface type='bridge'><source bridge='br0'/><model type='virtio'/></interface>
    <serial type='file'><source path='/var/log/libvirt/qemu/vm1-console.log'/></serial>
    <rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>
`;

/** Moves the host's address to a bridge that it shares with its guests. */
const bridge = `
mkdir -p /dev/net
mknod -m 666 /dev/net/tun c 10 200
address=$(ip -4 -brief address show eth0 | awk '{ print $3 }')
ip link add br0 address $(cat /sys/class/net/eth0/address) type bridge forward_delay 0 mcast_snooping 0
ip address flush eth0
ip link set eth0 master br0
ip address add $address dev br0
ip link set br0 up`;

/** The hosts are namespaces on one kernel: they share a hardware UUID, and may lack cgroup controllers and limits. */
const libvirtSettings = `
printf 'cgroup_controllers = []\\nnamespaces = []\\nremember_owner = 0\\nmax_core = 0\\nsecurity_driver = "none"\\n' >>/etc/libvirt/qemu.conf
echo 'host_uuid_source = "machine-id"' >>/etc/libvirt/libvirtd.conf
systemctl restart libvirtd`;

/**
 * Defines and boots the machine on `n1`, and waits until it accepts SSH. Call it before the hosts form a cluster.
 *
 * @param base The guest's root file system, in the format of an overlay's `lowerdir`.
 */
export async function startGuest(machines: InstalledMachines, base: string): Promise<AsyncDisposable> {
  const { lab, shared } = machines;
  const directory = join(shared, 'vm1');
  const key = await shareSshKey(machines);
  const inputs = [base, directory, join(shared, 'package.deb'), key];
  await run(['unshare', '--mount', 'sh', '-ec', buildDisk, 'sh', ...inputs], { timeoutMs: 120_000 });
  await writeFile(join(directory, 'vm1.xml'), definition(directory));
  await atEveryBoot(machines, 'bridge', bridge);
  await onAll(machines, libvirtSettings);

  await using onFailure = new AsyncDisposableStack();
  onFailure.use(await attachSharedDisk(machines, join(directory, 'disk.img'), disk));
  await lab.machine('n1').run('sh', '-ec', `virsh define ${directory}/vm1.xml; virsh start vm1`);
  const acceptsSsh = async (): Promise<boolean> =>
    (await machines.sh('n1', `ssh -o ConnectTimeout=10 ${guestAddress} true`)).code === 0;
  await until('the guest accepts SSH', acceptsSsh, guestBootMs, 2000);
  return onFailure.move();
}
