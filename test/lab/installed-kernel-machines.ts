/**
 * Like `installed-machines.ts`, but each machine has its own kernel and disks. They can run DRBD and the kernel's NFS server, and
 * a power cut loses their page cache.
 */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { Lab } from './cluster.ts';
import { run, until } from './command.ts';
import { type InstalledMachines, runAsRoot } from './installed-machines.ts';
import { KernelMachine } from './kernel-machine.ts';
import type { Machine } from './namespaces.ts';
import { Network } from './network.ts';
import { machineFolder, SystemdMachine } from './systemd-machine.ts';

export interface KernelOptions {
  /** Whether /dev/sdb is one disk for all nodes, or each node's own. By default there is none. */
  readonly disk?: 'shared' | 'local';
  /** The nodes that need their own kernel, if not all do. The others are namespaces, which are much faster. */
  readonly only?: readonly string[];
  /** Gives every node `eth1`, with the addresses 10.8.0.1, 10.8.0.2 and so on. */
  readonly hasSecondNetwork?: boolean;
  /** The client gets its own kernel too, with which it can mount NFS. */
  readonly hasKernelClient?: boolean;
}

/** The packages that the lab needs in a machine's root. */
export const labPackages: readonly string[] = ['socat'];

/** A guest kernel has one slow CPU, and stalls for seconds on a busy host. */
export const guestTiming = '{ profile: wan, suspect: 6s, suspect_max: 8s }';

/** Starting a process takes many times longer than on the host. */
const commandTimeoutMs = 300_000;

/** The machines cannot reach a repository. */
const installPackage = 'rm -f /etc/apt/sources.list; dpkg --install "$1"';

/** `base` is a root from `debian-roots.ts` that includes `labPackages`. */
export async function openInstalledKernelMachines(
  debianPackage: string,
  nodes: readonly string[],
  base: string,
  { disk, only = nodes, hasSecondNetwork = false, hasKernelClient = false }: KernelOptions,
): Promise<InstalledMachines> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await machineFolder());
  const shared = join(path, 'shared');
  const template = join(path, 'root.img');
  const imageOf = (node: string): string => join(path, `${node}.img`);
  const diskOf = (node: string): string => join(path, disk === 'shared' ? 'disk.img' : `${node}-disk.img`);
  const writeImage = (node: string): Promise<string> => run(['cp', '--sparse=always', template, imageOf(node)]);
  await run([join(import.meta.dirname, 'kernel-image'), base, debianPackage, template], {
    timeoutMs: commandTimeoutMs,
  });
  for (const node of only) {
    await writeImage(node);
    if (disk !== undefined) await run(['truncate', '-s', '384M', diskOf(node)]);
  }

  let second: Network | undefined;
  const lab: Lab = await Lab.open({
    nodes,
    build: (node, { network, folder }) => {
      if (hasSecondNetwork) second ??= new Network('eth1', network);
      if (!only.includes(node))
        return new SystemdMachine(node, path, () => lab.switchOn(node), base, { startsEnabledUnits: true });
      return new KernelMachine(node, {
        networks: second === undefined ? [network] : [network, second],
        folder: join(folder, node),
        number: nodes.indexOf(node) + 1,
        memory: '1024M',
        image: imageOf(node),
        ...(disk === undefined ? {} : { disk: diskOf(node) }),
        shared,
        forwardsApi: true,
        rebooted: () => void lab.power.turn('on', node),
      });
    },
    wire: async (machine) => second?.connect(machine, `10.8.0.${nodes.indexOf(machine.name) + 1}/24`),
  });
  stack.defer(() => lab.close());
  // A BMC responds as soon as the power is on. A test notices a failed boot when the node does not return.
  lab.boot = async (node) => {
    lab.switchOn(node).catch((error: unknown) => process.stderr.write(`${String(error)}\n`));
    await until(`${node} is powered on`, () => lab.machine(node).isOn);
  };

  const packageCopy = join(shared, 'package.deb');
  await copyFile(debianPackage, packageCopy);
  const hosts = nodes.map((node) => `${lab.address(node)} ${node}`).join('\n');
  const finishBoot = async (node: string): Promise<void> => {
    const machine = lab.machine(node);
    if (machine instanceof SystemdMachine) {
      await machine.hasBooted();
      await machine.run('sh', '-ec', installPackage, 'install', packageCopy);
    }
    const script = `printf '127.0.0.1 localhost\\n%s\\n' '${hosts}' >/etc/hosts\nsystemctl is-system-running --wait || systemctl --failed`;
    const { code, stdout } = await runAsRoot(machine, script, commandTimeoutMs);
    if (code !== 0) throw new Error(`${node} did not boot: ${stdout}`);
  };
  await Promise.all(nodes.map(finishBoot));

  let client: Machine = lab.client;
  if (hasKernelClient) {
    const hardware = { networks: [lab.network], folder: join(lab.folder, 'guest'), number: nodes.length + 1 };
    client = new KernelMachine('guest', hardware);
    stack.defer(() => client.powerOff());
    await client.boot();
    await lab.network.connect(client, '10.77.0.251/24');
  }

  const opened = stack.move();
  return {
    lab,
    client,
    shared,
    ...(second === undefined ? {} : { secondNetwork: second }),
    sh: (node, script) => runAsRoot(node === 'client' ? client : lab.machine(node), script, commandTimeoutMs),
    reinstall: async (node) => {
      await lab.powerOff(node);
      await writeImage(node);
      await lab.switchOn(node);
      await finishBoot(node);
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
