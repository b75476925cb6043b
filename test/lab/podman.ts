/** Runs Podman on lab machines. Images are built from the host's programs, so no registry is needed. */
import { cp, mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { run } from './command.ts';

export interface Image {
  /** Programs to include, together with their libraries. */
  readonly programs?: readonly string[];
  /** Files and directories to copy from the host to the same path. */
  readonly copied?: readonly string[];
  /** File contents by path. */
  readonly files?: Readonly<Record<string, string>>;
  /** BusyBox applets to leave out. */
  readonly without?: readonly string[];
}

/** nginx, which responds with the container's host name and its own PID. */
export const nginxImage: Image = {
  programs: ['/usr/sbin/nginx', '/usr/bin/prlimit'],
  copied: ['/usr/lib/ocf/lib/heartbeat', '/usr/lib/ocf/resource.d/heartbeat/nginx'],
  files: {
    '/var/lib/nginx/.keep': '',
    '/etc/nginx/nginx.conf': `user root;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events {}
http { server { listen 80; return 200 "$hostname $pid"; } }
`,
  },
};

/** Settings for machines without systemd, on a kernel whose cgroup controllers may be in use elsewhere. */
const settings = {
  'containers.conf': `[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
pids_limit = 0
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
[network]
network_config_dir = "/run/container-networks"
`,
  'storage.conf':
    '[storage]\ndriver = "vfs"\nrunroot = "/run/containers/storage"\ngraphroot = "/run/container-images"\n',
  'policy.json': '{ "default": [{ "type": "insecureAcceptAnything" }] }',
};

export class Podman implements AsyncDisposable {
  readonly #folder: string;
  readonly #images: readonly string[];

  private constructor(folder: string, images: readonly string[]) {
    this.#folder = folder;
    this.#images = images;
  }

  /** Each image contains BusyBox and is named `localhost/NAME`. */
  static async with(images: Readonly<Record<string, Image>>): Promise<Podman> {
    const folder = await mkdtemp(join(tmpdir(), 'systole-podman-'));
    await writeAll(join(folder, 'etc'), settings);
    await mkdir(join(folder, 'cgroup'));
    for (const [name, image] of Object.entries(images)) await packImage(join(folder, name), image);
    return new Podman(folder, Object.keys(images));
  }

  /** Boot commands for a machine. Everything that Podman writes is erased by a power cut, except cgroups. */
  get prepare(): string {
    const folder = this.#folder;
    return [
      `mount --bind ${folder}/etc /etc/containers`,
      'mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /var/log',
      `${this.#mountGroups} && mount --bind ${this.#group} /sys/fs/cgroup`,
      ...this.#images.map((name) => `podman import --quiet ${folder}/${name}.tar localhost/${name}`),
      '',
    ].join(' && ');
  }

  /** The parent cgroup of all containers. */
  get #group(): string {
    return join(this.#folder, 'cgroup', basename(this.#folder));
  }

  get #mountGroups(): string {
    return `mount -t cgroup2 cgroup2 ${dirname(this.#group)} && mkdir -p ${this.#group}`;
  }

  /** Call this after the machines are off. */
  async [Symbol.asyncDispose](): Promise<void> {
    await run(['unshare', '--mount', 'sh', '-c', `${this.#mountGroups} && find ${this.#group} -type d -delete`]);
    await rm(this.#folder, { recursive: true });
  }
}

async function writeAll(root: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
}

/** Builds the image in the directory `root`, and archives it as `root`.tar. */
export async function packImage(
  root: string,
  { programs = [], copied = [], files = {}, without = [] }: Image,
): Promise<void> {
  const libraries = programs.length === 0 ? [] : ((await run(['ldd', ...programs])).match(/\/\S+(?= \()/gu) ?? []);
  for (const path of new Set(['/bin/busybox', ...programs, ...libraries, ...copied]))
    await cp(await realpath(path), join(root, path), { recursive: true });
  for (const name of (await run(['/bin/busybox', '--list'])).trim().split('\n')) {
    const path = join(root, 'bin', name);
    if (!without.includes(name) && !existsSync(path)) await symlink('busybox', path);
  }
  for (const folder of ['tmp', 'run', 'var']) await mkdir(join(root, folder), { recursive: true });
  await symlink('/run', join(root, 'var/run'));
  await writeAll(root, { '/etc/passwd': 'root:x:0:0::/:/bin/sh\n', '/etc/group': 'root:x:0:\n', ...files });
  await run(['tar', '-cf', `${root}.tar`, '-C', root, '.']);
}
