/** Machines as an administrator has them after installing the Debian package: systemd, no cluster yet, and a `softdog` to load. */
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Lab } from './cluster.ts';
import { type Finished, run } from './command.ts';
import type { Machine } from './namespaces.ts';
import type { Network } from './network.ts';
import { type BootOptions, machineFolder, SystemdMachine } from './systemd-machine.ts';
import { armWatchdog, makeWatchdog, watchdogDevice } from './watchdog.ts';

const defaultWatchdogS = 5;

/**
 * The machines share the host's kernel, so `modprobe softdog` creates the lab's watchdog instead of loading a module. The daemon
 * cannot set its timeout, so it is taken from the daemon's configuration file.
 */
const modprobe = `#!/bin/sh
[ "$1" != -- ] || shift
[ "$1" = softdog ] || exit 1
timeout=$(sed -n 's/^watchdog_timeout: \\(.*\\)s$/\\1/p' /etc/systole/systole.yaml)
[ -e /dev/watchdog ] || { ${makeWatchdog(`\${timeout:-${defaultWatchdogS}}`)} ln -s ${watchdogDevice} /dev/watchdog; }
`;

/** Without its runlevel links, systemctl cannot disable a unit that also has an init script. */
const removeInitScripts = 'rm -f /etc/init.d/nginx /etc/init.d/postgresql /etc/init.d/haproxy';

const prepare = `
rm -rf /etc/systole /var/lib/systole /usr/sbin/modprobe
printf %s "$2" >/usr/sbin/modprobe
chmod +x /usr/sbin/modprobe
printf '127.0.0.1 localhost\\n%s\\n' "$3" >/etc/hosts
# The machines cannot reach a repository.
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
`;

/** Links the unpacked package ($1) into a machine, which is much faster than installing it on each. */
const link = `
ln -s "$1/usr/lib/systole" /usr/lib/systole
cp -P "$1"/usr/bin/* /usr/bin/
cp "$1"/lib/systemd/system/* /lib/systemd/system/
sh "$1/DEBIAN/postinst" configure
`;

const commandTimeoutMs = 120_000;

/** Runs a script in a root login's environment, and stops at its first failure. */
export const runAsRoot = (machine: Machine, script: string, timeoutMs = commandTimeoutMs): Promise<Finished> =>
  // Bash reads the host's ~/.bashrc when its standard input is a socket, as Node's pipes are.
  machine.tryRun(['bash', '--norc', '-ec', `exec 2>&1\n${script}`], {
    environment: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', LANG: 'C.UTF-8' },
    timeoutMs,
  });

export interface InstalledMachines extends AsyncDisposable {
  readonly lab: Lab;
  /** The machine that `sh` calls `client`. */
  readonly client: Machine;
  /** A directory that all machines can read and write. */
  readonly shared: string;
  /** The network of `eth1`, if the nodes have that interface. */
  readonly secondNetwork?: Network;
  /** Runs a script as root on a node or on `client`, and stops at its first failure. Standard error is merged into the output. */
  sh(node: string, script: string): Promise<Finished>;
  /** Cuts the machine's power, and boots it with a blank disk and a freshly installed package. */
  reinstall(node: string): Promise<void>;
}

export interface InstallOptions extends BootOptions {
  /** Really installs the package, so that it can be upgraded or removed. */
  readonly usesApt?: boolean;
  /** The machines' root file system. The default is the host's. */
  readonly base?: string;
}

export async function openInstalledMachines(
  debianPackage: string,
  nodes: readonly string[],
  { usesApt = false, base, ...boot }: InstallOptions = {},
): Promise<InstalledMachines> {
  const directory = await machineFolder();
  let isOpen = true;
  const reset = async (node: string): Promise<void> => {
    await lab.powerOff(node);
    if (isOpen) await lab.switchOn(node);
  };
  const lab: Lab = await Lab.open({
    nodes,
    build: (node) => new SystemdMachine(node, directory.path, () => reset(node), base, boot),
    wire: async (machine) => void watchForWatchdog(machine, () => void reset(machine.name)),
  });
  // The power switch would also start a daemon, which is systemd's job here.
  lab.boot = (node) => lab.switchOn(node);
  const close = async (): Promise<void> => {
    isOpen = false;
    await lab.close();
    await directory[Symbol.asyncDispose]();
  };
  const source = join(directory.path, 'shared', usesApt ? 'package.deb' : 'package');
  const install = [
    boot.startsEnabledUnits === true ? '' : removeInitScripts,
    prepare,
    usesApt ? 'apt-get install -y "$1"' : link,
  ].join('\n');
  const installOn = async (node: string): Promise<void> => {
    const hosts = nodes.map((one) => `${lab.address(one)} ${one}`).join('\n');
    await (lab.machine(node) as SystemdMachine).hasBooted();
    await lab.machine(node).run('sh', '-ec', install, 'install', source, modprobe, hosts);
  };
  try {
    await run([...(usesApt ? ['cp'] : ['dpkg-deb', '--raw-extract']), debianPackage, source]);
    await Promise.all(nodes.map(installOn));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    lab,
    client: lab.client,
    sh: (node, script) => runAsRoot(node === 'client' ? lab.client : lab.machine(node), script),
    reinstall: async (node) => {
      await lab.powerOff(node);
      await rm(join(directory.path, node), { recursive: true });
      await lab.switchOn(node);
      await installOn(node);
    },
    shared: join(directory.path, 'shared'),
    [Symbol.asyncDispose]: close,
  };
}

/** Arms the watchdog as soon as the machine has loaded `softdog` during this boot. */
async function watchForWatchdog(machine: Machine, reset: () => void): Promise<void> {
  const { pid } = machine;
  while (machine.isOn && machine.pid === pid) {
    const timeout = `/proc/${pid}/root/sys/dev/char/0:0/timeout`;
    const timeoutS = existsSync(timeout) ? Number(readFileSync(timeout, 'utf8')) : 0;
    if (timeoutS > 0) return armWatchdog(machine, timeoutS, reset);
    await sleep(100);
  }
}
