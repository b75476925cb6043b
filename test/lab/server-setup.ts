/** Gives machines with systemd what their administrator would have set up: SSH keys, a shared disk, and access to a registry. */
import { join } from 'node:path';
import process from 'node:process';
import { labCache } from '../support/build.ts';
import { read } from '../support/repository.ts';
import { run, until } from './command.ts';
import type { InstalledMachines } from './installed-machines.ts';

async function succeed(machines: InstalledMachines, node: string, script: string): Promise<void> {
  const { code, stdout } = await machines.sh(node, script);
  if (code !== 0) throw new Error(`${node}: ${script}\n${stdout}`);
}

/** Runs a script on all machines. @throws Error if it fails on one. */
export async function onAll(machines: InstalledMachines, script: string): Promise<void> {
  await Promise.all(machines.lab.nodes.map((node) => succeed(machines, node, script)));
}

/** Runs a script on all machines now, and early in every later boot. */
export const atEveryBoot = (machines: InstalledMachines, name: string, script: string): Promise<void> =>
  onAll(
    machines,
    `cat >/etc/lab-${name} <<'SCRIPT'\n${script}\nSCRIPT
cat >/etc/systemd/system/lab-${name}.service <<'END'
[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -e /etc/lab-${name}
[Install]
WantedBy=sysinit.target
END
systemctl enable --now lab-${name}`,
  );

/** Lets root log in from every machine to every other. @returns the path of the public key. */
export async function shareSshKey(machines: InstalledMachines): Promise<string> {
  const key = join(machines.shared, 'id_ed25519');
  await machines.lab.machine('n1').run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key);
  await onAll(
    machines,
    `install -D -m 600 -t /root/.ssh ${key}
cp ${key}.pub /root/.ssh/authorized_keys
printf 'StrictHostKeyChecking accept-new\\nLogLevel ERROR\\n' >/root/.ssh/config`,
  );
  return `${key}.pub`;
}

/** Makes an image file the block device `path` on all machines, like a LUN on a SAN. */
export async function attachSharedDisk(
  machines: InstalledMachines,
  image: string,
  path: string,
): Promise<AsyncDisposable> {
  const device = (await run(['losetup', '--find', '--show', image])).trim();
  // The kernel detaches a device that is in use when its last user has gone.
  const disk = { [Symbol.asyncDispose]: async () => void (await run(['losetup', '--detach', device])) };
  try {
    const numbers = (await run(['stat', '--format=%Hr %Lr', device])).trim();
    await atEveryBoot(
      machines,
      'disk',
      `mknod ${device} b ${numbers}\nmkdir -p $(dirname ${path})\nln -s ${device} ${path}`,
    );
  } catch (error) {
    await disk[Symbol.asyncDispose]();
    throw error;
  }
  return disk;
}

/** Archives a minimal Debian. The machines cannot reach a package repository, so it already has the packages of the bundle example. */
export async function packDebianImage(archive: string): Promise<void> {
  const [, packages = ''] = /--no-install-recommends (.*)/u.exec(read('examples/bundle/Containerfile')) ?? [];
  const root = join(labCache, 'bookworm-image');
  await run([join(import.meta.dirname, 'debian-root'), 'bookworm', root, ...packages.split(' ')], {
    timeoutMs: 1_500_000,
  });
  await run([
    'tar',
    '-cf',
    archive,
    '-C',
    root,
    '--exclude=./etc/apt/sources.list',
    '--exclude=./var/lib/apt/lists/*',
    '.',
  ]);
}

/**
 * Prepares the machines for Podman, with a mirror of docker.io on the client that serves a tar archive as `image`.
 *
 * @returns a function that shuts the mirror down.
 */
export async function mirrorImage(machines: InstalledMachines, image: string, archive: string): Promise<() => void> {
  const { lab, shared } = machines;
  const output: string[] = [];
  const registry = lab.client.start(
    [process.execPath, join(import.meta.dirname, 'image-registry.ts'), '5000', image, archive],
    (line) => void output.push(line),
  );
  await until('the registry has started', () => output.length > 0);
  if (output[0] !== 'listening') throw new Error(`the registry did not start: ${output.join('\n')}`);
  // A machine's root is an overlay, which cannot hold another.
  await atEveryBoot(
    machines,
    'containers',
    `mkdir -p /var/lib/containers ${shared}/containers-$(uname -n)\nmount --bind ${shared}/containers-$(uname -n) /var/lib/containers`,
  );
  await onAll(
    machines,
    `cat >/etc/containers/registries.conf.d/lab.conf <<'END'
[[registry]]
location = "docker.io"
mirror = [{ location = "10.77.0.250:5000", insecure = true }]
END
# The host may withhold cgroup controllers and limits.
printf '[containers]\\npids_limit = 0\\ndefault_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\\n' >/etc/containers/containers.conf`,
  );
  return () => void registry.process.kill();
}

/** Follows the manual to give a running cluster an arbiter. */
export async function addArbiter(
  machines: InstalledMachines,
  { cluster = 'web', member = 'n1', arbiter = 'n3' } = {},
): Promise<void> {
  const key = `${machines.shared}/${cluster}.key`;
  const start = `install -D -m 600 ${key} /etc/systole/${cluster}.key
echo 'clusters: [{ name: ${cluster}, key: ${cluster}.key }]' >/etc/systole/arbiter.yaml
systemctl enable --now systole-arbiter`;
  await succeed(machines, member, `systole-arbiter derive --cluster ${cluster} --key /etc/systole/key >${key}`);
  await succeed(machines, arbiter, start);
  await succeed(machines, member, `systole quorum device add arbiter ${machines.lab.address(arbiter)}`);
}
