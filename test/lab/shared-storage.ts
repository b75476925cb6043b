/**
 * Two machines, `n1` and `n2`, with their own kernels and a shared disk. A third member, `vote`, has no access to the
 * disk.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { needs } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { Lab, type LabOptions } from './cluster.ts';
import { run, until } from './command.ts';
import { KernelMachine } from './kernel-machine.ts';
import type { Machine } from './namespaces.ts';

const needed = [
  '/usr/bin/linux.uml',
  '/usr/bin/socat',
  '/usr/bin/killall',
  '/usr/bin/udevadm',
  '/usr/lib/ocf/resource.d/pacemaker/controld',
  '/usr/lib/ocf/resource.d/heartbeat/Filesystem',
];

/** The reason to skip a test that also needs these programs, or undefined if it can run. */
export function whyNoStorage(...programs: readonly string[]): string | undefined {
  return needs(...needed, ...programs).unmet;
}

export const diskUsers = ['n1', 'n2'];
const nodes = ['vote', ...diskUsers];

export const makeGfs2 = ['mkfs.gfs2', '-O', '-q', '-p', 'lock_dlm', '-t', 'lab:shared', '-j', '2', '-J', '8'];

export const slowOperations = 'op start timeout=120s op stop timeout=120s op monitor interval=20s timeout=60s';

/** A clone of the lock manager followed by `member`, on both machines. */
export const lockedClone = (member: string): string => `
primitive dlm ocf:pacemaker:controld ${slowOperations}
group shared dlm ${member}
clone everywhere shared meta interleave=true
location not-on-vote everywhere resource-discovery=never -inf: vote
`;

/** A clone whose `data` resource mounts the disk at /srv. */
export const fileSystemClone = (type: string): string => `
primitive data ocf:heartbeat:Filesystem params device=/dev/ubda directory=/srv fstype=${type} ${slowOperations}
${lockedClone('data')}`;

export class SharedStorage implements AsyncDisposable {
  readonly lab: Lab;
  /** The file that the machines see as /dev/ubda. */
  readonly disk: string;

  private constructor(lab: Lab, disk: string) {
    this.lab = lab;
    this.disk = disk;
  }

  /** Opens the lab with all machines on, an empty disk, and no cluster manager running. */
  static async open(options: Partial<LabOptions> = {}): Promise<SharedStorage> {
    const disk = join(await mkdtemp(join(tmpdir(), 'systole-disk-')), 'disk.img');
    await run(['truncate', '-s', '256M', disk]);
    const lab = await Lab.open({
      nodes,
      // Guest kernels stall occasionally on a busy host.
      timing: { profile: 'wan', suspect: '6s', suspect_max: '8s' },
      agents: ['/usr/lib/ocf'],
      build: (node, { network, folder, power }) => {
        const number = diskUsers.indexOf(node) + 1;
        if (number === 0) return undefined;
        const hardware = { networks: [network], number, disk, memory: '768M' };
        return new KernelMachine(node, { ...hardware, folder: join(folder, node), sockets: [power.socketPath] });
      },
      ...options,
    });
    return new SharedStorage(lab, disk);
  }

  /** Starts the daemons, and configures fencing and these resources. */
  async start(resources: string): Promise<void> {
    const { lab } = this;
    await Promise.all(nodes.map((node) => lab.startDaemon(node)));
    await lab.settled(nodes, 120_000);
    await this.configure(this.fencing + resources);
  }

  /** The fencing configuration. A fenced machine stays off. */
  get fencing(): string {
    return `
primitive power stonith:fence_netns params socket=${this.lab.power.socketPath} pcmk_reboot_action=off \\
    pcmk_host_list=${nodes.join()} op monitor interval=60s
property fencing-enabled=true no-quorum-policy=freeze fencing-timeout=120s
`;
  }

  async configure(text: string): Promise<void> {
    await this.lab.systole('vote', 'configure', 'load', 'update', await this.lab.file('cluster.crm', text));
  }

  /** Waits until the cluster is idle and the resource runs on exactly these nodes. */
  async runsOn(resource: string, ...wanted: readonly string[]): Promise<void> {
    const isThere = async (): Promise<boolean> => {
      const status = await this.lab.status('vote');
      const rows = status?.resources.filter(({ id, rsc }) => (id ?? rsc)?.split(':')[0] === resource) ?? [];
      const where = rows.flatMap((row) => (row.role === 'Started' ? row.nodes : [])).toSorted();
      return status?.transition.state === 'idle' && where.join() === wanted.join();
    };
    await this.lab.until(`${resource} runs on [${wanted.join(', ')}]`, isThere, 180_000, 200);
  }

  /** The time of the first power-off command for the machine, or Infinity if there was none. */
  fencedAt(name: string): number {
    return this.lab.power.log.find(({ command, node }) => command === 'off' && node === name)?.at ?? Infinity;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.lab.close();
    await rm(dirname(this.disk), { recursive: true, force: true });
  }
}

/** A machine that writes to its own file in the shared directory. */
export class Writer {
  readonly written: { readonly count: number; readonly at: number }[] = [];

  constructor(machine: Machine) {
    const program = join(root, 'test', 'lab', 'steady-writer.ts');
    machine.start([process.execPath, program, `/srv/${machine.name}`], (line) => {
      const [count, at] = line.split(' ').map(Number);
      if (count !== undefined && at !== undefined) this.written.push({ count, at });
    });
  }

  async writes(): Promise<void> {
    const since = Date.now();
    await until('it writes', () => this.written.some(({ at }) => at > since), 60_000);
  }

  /** The acknowledged lines that are missing or misplaced in `content`. */
  missingIn(content: string): readonly number[] {
    const lines = content.split('\n').map(Number);
    return this.written.map(({ count }) => count).filter((count) => lines[count - 1] !== count);
  }
}
