/**
 * The node n1, on which the real volume agent runs against the stand-ins in `stand-ins/`. Its peer is n2.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { splitCodes } from '@systole/kernel';
import { afterAll, beforeAll } from 'vitest';
import { installAgent } from '../relocated-agent.ts';
import { installStandIns } from './install-stand-ins.ts';

export const ownId = '0A1B2C3D4E5F6071';
export const recordId = 'drbd-fence-by-systole-wiki.record';
export const copiesWith = (id: string, disk = 'sdb'): string =>
  `n1,10.0.0.1,${id},./dev/${disk} n2,10.0.0.2,FEDCBA9876543210,./dev/sdb`;

/** What `drbdsetup events2` shows. */
const down = {
  up: '',
  minor: '',
  backing: '',
  role: 'Secondary',
  disk: 'Diskless',
  connection: 'StandAlone',
  replication: 'Off',
  peerRole: 'Unknown',
  peerDisk: 'DUnknown',
  suspended: 'no',
  sizeKib: '0',
  unsyncedKib: '0',
  writtenKib: '0',
  /** The requests that are waiting for the disk. */
  pendingRequests: '0',
  /** What has been received through IPsec. */
  encryptedBytes: '0',
  freeRootBlocks: '1000',
  verifyAlgorithm: '',
  /** Where a verification finds a block that differs. */
  differenceAtMib: '',
};
export type DrbdState = typeof down;

export const inSync = { disk: 'UpToDate', connection: 'Connected', replication: 'Established', peerDisk: 'UpToDate' };
export const disconnected = { connection: 'Connecting', replication: 'Off', peerRole: 'Unknown', peerDisk: 'DUnknown' };

export const generation = '5D3A0C1E9B7F2468:0000000000000000:1F2E3D4C5B6A7000:1F2D3D4C5B6A7000';

/** An empty string means no. */
const healthyCluster = {
  recordId,
  /** The node that the record names. */
  holder: '',
  claimId: '',
  standing: 'none',
  witness: '',
  quorum: 'yes',
  /** The nodes that may be acting on another record, and those that are once a change has been written. */
  unbound: '',
  unboundAfterChange: '',
  /** The peer's node attributes. */
  peerReport: `proven 201 ${generation}`,
  peerAcknowledged: '-',
  peerVerified: '',
  peerKept: '',
  peerStall: '',
  peerKeys: '',
};
export type ClusterState = typeof healthyCluster;

export const recordFor = (holder: string, suffix = 'earlier'): Partial<ClusterState> => ({
  holder,
  claimId: `${recordId}-${suffix}`,
  standing: suffix === 'forced' ? 'chosen' : 'claimed',
});
export const noRecord: Partial<ClusterState> = { holder: '', claimId: '', standing: 'none' };

const emptyDisk = {
  /** The ID in DRBD's metadata. Empty if there is no metadata. */
  id: '',
  /** The disk state in which it attaches. */
  state: 'Inconsistent',
  generation: '',
  sectors: '0',
  /** The metadata is no longer at the end of the disk. */
  enlarged: '',
  fileSystem: '',
  fileSystemMib: '0',
  /** Twice the number of the journal's last transaction, plus one if that is committed. */
  position: '',
  /** Where ext4 has recorded an error: `superblock` or `journal`. */
  errors: '',
  usedSpacePercent: '10',
  usedInodesPercent: '10',
  /** Something else, such as LVM, has opened it exclusively. */
  held: '',
};
export type DiskState = typeof emptyDisk;

const replicatedDisk: DiskState = {
  ...emptyDisk,
  id: ownId,
  state: 'Consistent',
  generation,
  position: '201',
  sectors: String(64 * 2048),
  fileSystem: 'ext4',
  fileSystemMib: '64',
};

export interface Change {
  readonly drbd?: Partial<DrbdState>;
  readonly cluster?: Partial<ClusterState>;
  /** Runs inside the stand-in, in the machine's root. */
  readonly shell?: string;
}

/** Which of the matching calls a hook applies to, counted from 1. The default is all. */
export interface Occurrences {
  readonly first?: number;
  readonly last?: number;
}

export interface Outcome {
  readonly code: number | null;
  /** The last exit reason. */
  readonly reason: string | undefined;
  readonly stdout: string;
  readonly stderr: string;
  /** The command lines that the stand-ins have received, in order. */
  readonly calls: readonly string[];
}

type Parameters = Readonly<Record<string, string>>;

const quoted = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;
const assignments = (values: object): readonly string[] =>
  Object.entries(values).map(([name, value]) => `${name}=${quoted(String(value))}`);
const linesOf = (text: string): readonly string[] => text.split('\n').filter((line) => line !== '');
const withSystemPaths = (text: string): string => text.replaceAll(/\.(?=\/(?:proc|sys|etc|run|var|dev)\/)/gu, '');

let serial = 0;
const nextSerial = (): number => (serial += 1);

export class Machine {
  readonly root: string;
  /** The replicated directory. Its path must be absolute, so all machines share it, and each new machine empties it. */
  readonly directory: string;
  /** The resource's parameters, without the prefix `OCF_RESKEY_`. */
  readonly parameters: Record<string, string>;
  readonly #agent: string;
  #programs: string;

  constructor(root: string, agent: string, programs: string) {
    this.root = root;
    this.#agent = agent;
    this.#programs = programs;
    this.directory = join(dirname(root), 'srv/wiki');
    rmSync(dirname(this.directory), { recursive: true, force: true });
    mkdirSync(this.directory, { recursive: true });
    this.parameters = {
      name: 'wiki',
      directories: this.directory,
      copies: copiesWith(ownId),
      size: '64',
      minor: '100',
      port: '7800',
      secret: 'c2VjcmV0',
      CRM_meta_on_node: 'n1',
    };
  }

  /** Fills the root of a new machine. */
  install(): this {
    for (const path of ['dev', 'etc/drbd.d', 'var/lib/drbd', 'stand-ins/attributes'])
      mkdirSync(join(this.root, path), { recursive: true });
    for (const path of ['proc/self/mountinfo', 'run/systole/systole.sock']) this.write(path, '');
    this.write('proc/filesystems', '\text4\n');
    this.write('proc/uptime', '1000.00 0.00\n').write('proc/sys/kernel/hostname', 'n1\n');
    return this.clearHooks().set({ drbd: down, cluster: healthyCluster }).addDisk('sdb', replicatedDisk);
  }

  /** This is much faster than running the agent again. */
  copy(): Machine {
    const copy = new Machine(mkdtempSync(`${this.root}-`), this.#agent, this.#programs);
    execFileSync('cp', ['-aT', this.root, copy.root]);
    Object.assign(copy.parameters, this.parameters);
    return copy;
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }

  // --- running the agent ---

  /** Runs an action. `probe` is a monitor without an interval. */
  run(action: string, parameters: Parameters = {}): Outcome {
    const interval = action === 'monitor' ? '5000' : '0';
    const all = { ...this.parameters, CRM_meta_interval: interval, CRM_meta_timeout: '5000', ...parameters };
    return this.#execute(this.#agent, [action === 'probe' ? 'monitor' : action], {
      ...Object.fromEntries(Object.entries(all).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
      OCF_RESOURCE_INSTANCE: 'wiki-volume:0',
    });
  }

  /** Runs a handler as the kernel does: the command in DRBD's configuration, without the resource's environment. */
  handler(name: 'fence-peer' | 'before-resync-source' | 'before-resync-target'): Outcome {
    return this.#execute(join(this.#programs, 'drbdadm'), [name, 'minor-100'], {});
  }

  /** Runs shell commands with the stand-ins. */
  shell(script: string): Outcome {
    return this.#execute('/bin/sh', ['-c', script], {});
  }

  #execute(program: string, args: readonly string[], environment: Parameters): Outcome {
    this.write('proc/sys/kernel/random/uuid', `${String(nextSerial()).padStart(8, '0')}-7c1d-4e2f-9a3b-5d6e7f8091a2\n`);
    this.write('stand-ins/calls', '');
    const result = spawnSync(program, args, {
      cwd: this.root,
      env: { ...environment, PATH: this.#programs },
      encoding: 'utf8',
      // Background processes inherit the fourth descriptor, so this also waits for them.
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
      timeout: 25_000,
    });
    if (result.error !== undefined) throw result.error;
    const stderr = withSystemPaths(result.stderr);
    const missing = this.read('stand-ins/unsupported') ?? /^.*: not found$/mu.exec(stderr)?.[0];
    if (missing !== undefined) throw new Error(`The stand-ins do not support this call: ${missing}`);
    return {
      code: result.status,
      reason: [...stderr.matchAll(/(?<=^ocf-exit-reason:).*/gmu)].at(-1)?.[0],
      stdout: withSystemPaths(result.stdout),
      stderr,
      calls: linesOf(withSystemPaths(this.read('stand-ins/calls') ?? '')),
    };
  }

  // --- arranging ---

  set({ drbd = {}, cluster = {} }: Omit<Change, 'shell'>): this {
    this.#store('drbd', drbd);
    this.#store('cluster', cluster);
    return this;
  }

  /** Adds or replaces a disk. If it has a file system, that contains the replicated directory. */
  addDisk(name: string, state: Partial<DiskState> = {}, sizeMib = 128): this {
    this.write(`dev/${name}`, '');
    truncateSync(join(this.root, 'dev', name), sizeMib * 1024 * 1024);
    mkdirSync(join(this.root, `stand-ins/disks/${name}.files`, this.directory), { recursive: true });
    return this.setDisk(name, { ...emptyDisk, ...state });
  }

  setDisk(name: string, state: Partial<DiskState>): this {
    this.#store(`disks/${name}`, state);
    return this;
  }

  removeDisk(name: string): this {
    return this.remove(`dev/${name}`).remove(`stand-ins/disks/${name}`);
  }

  /** Adds a process that has a file of the volume mapped, and exits on any signal except those that it ignores. */
  addUser(pid: number, ignoredSignals = ''): this {
    this.write(`proc/${pid}/comm`, 'backup\n');
    this.write(`proc/${pid}/ignores`, ignoredSignals);
    return this.write(`proc/${pid}/maps`, `7f00-7f01 r--s 00000000 93:64 12 ${this.directory}/wiki.db\n`);
  }

  /** Applies a change just before the calls that match a pattern, in which `*` is a wildcard. */
  before(pattern: string, change: Change, occurrences: Occurrences = {}): this {
    return this.#addHook('before', pattern, change, occurrences);
  }

  /** Applies a change after the matching calls that succeed. */
  after(pattern: string, change: Change, occurrences: Occurrences = {}): this {
    return this.#addHook('after', pattern, change, occurrences);
  }

  /** Makes the matching calls fail without any effect. */
  fail(pattern: string, occurrences: Occurrences = {}): this {
    return this.before(pattern, { shell: 'die 1 "$program: injected failure"' }, occurrences);
  }

  clearHooks(): this {
    return this.write('stand-ins/before', '').write('stand-ins/after', '');
  }

  uninstall(program: string): this {
    this.#programs = join(this.root, 'bin');
    if (!existsSync(this.#programs)) installStandIns(this.#programs);
    return this.remove(`bin/${program}`);
  }

  /** Makes every wait last a minute, so that a timeout expires without many rounds of polling. */
  hurry(): this {
    return this.after('sleep *', { shell: 'tool_sleep 60' });
  }

  advanceClock(seconds: number): this {
    return this.write('proc/uptime', `${(this.uptime + seconds).toFixed(2)} 0.00\n`);
  }

  write(path: string, content: string): this {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), content);
    return this;
  }

  remove(path: string): this {
    rmSync(join(this.root, path), { recursive: true });
    return this;
  }

  #store(file: string, values: object): void {
    appendFileSync(join(this.root, 'stand-ins', file), assignments(values).join('\n') + '\n');
  }

  #addHook(file: string, pattern: string, change: Change, { first = 1, last = 1e6 }: Occurrences): this {
    const glob = pattern
      .split('*')
      .map(quoted)
      .join('*')
      .replaceAll(/(?<=[ '])(?=\/(?:etc|run|var|dev)\/(?!null))/gu, "'*'");
    const stores = (['drbd', 'cluster'] as const).map(
      (part) => `store ${part} ${assignments(change[part] ?? {}).join(' ')}`,
    );
    const body = [...stores, change.shell ?? ':'].join('\n');
    const hook = `case $call in ${glob}) if occurs ${nextSerial()} ${first} ${last}; then\n${body}\nfi ;; esac\n`;
    appendFileSync(join(this.root, 'stand-ins', file), hook);
    return this;
  }

  // --- observing ---

  get drbd(): DrbdState {
    return this.#load('drbd', down);
  }

  get cluster(): ClusterState {
    return this.#load('cluster', healthyCluster);
  }

  disk(name = 'sdb'): DiskState {
    return this.#load(`disks/${name}`, emptyDisk);
  }

  attribute(name: string): string | undefined {
    const value = this.read(`stand-ins/attributes/${name}`);
    return value === undefined ? undefined : withSystemPaths(value);
  }

  get score(): string | undefined {
    return this.attribute('promotion');
  }

  /** Without its codes. */
  get replication(): string | undefined {
    const report = this.attribute('replication-wiki-volume');
    return report && splitCodes(report).text;
  }

  get replicationCodes(): readonly string[] | undefined {
    return splitCodes(this.attribute('replication-wiki-volume') ?? '').codes;
  }

  get mountPoints(): readonly string[] {
    return linesOf(withSystemPaths(this.read('proc/self/mountinfo') ?? '')).map((line) => line.split(' ')[4] ?? '');
  }

  get uptime(): number {
    return Number(this.read('proc/uptime')?.split(' ')[0]);
  }

  read(path: string): string | undefined {
    return existsSync(join(this.root, path)) ? readFileSync(join(this.root, path), 'utf8') : undefined;
  }

  #load<State extends object>(file: string, initial: State): State {
    const pairs = (this.read(`stand-ins/${file}`) ?? '').matchAll(/^(\w+)='(.*)'$/gmu);
    return { ...initial, ...Object.fromEntries([...pairs].map(([, name = '', value = '']) => [name, value])) };
  }
}

export interface Machines {
  /** The volume is not started. Its disk, `sdb`, was in sync when it stopped. */
  readonly stopped: () => Machine;
  /** Started, and in sync with a peer that is also a secondary. */
  readonly secondary: () => Machine;
  /** Promoted and mounted, with a peer that is in sync. */
  readonly primary: () => Machine;
}

function succeed(machine: Machine, action: string): Machine {
  const { code, stderr } = machine.run(action);
  if (code !== 0) throw new Error(`${action} exited with ${code}: ${stderr}`);
  return machine.clearHooks();
}

function copiesOf(prepare: () => Machine): () => Machine {
  let original: Machine | undefined;
  return () => (original ??= prepare()).copy();
}

/** Call it at the top of a test file. It removes the machines after the file's last test. */
export function useMachines(): Machines {
  let [directory, agent] = ['', ''];
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'systole-volume-'));
    agent = installAgent('volume', join(directory, 'agents'));
    installStandIns(join(directory, 'bin'));
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));
  const stopped = (): Machine =>
    new Machine(mkdtempSync(join(directory, 'n1-')), agent, join(directory, 'bin')).install();
  const secondary = copiesOf(() =>
    succeed(stopped().after('drbdadm connect *', { drbd: { ...inSync, peerRole: 'Secondary' } }), 'start'),
  );
  return { stopped, secondary, primary: copiesOf(() => succeed(secondary(), 'promote')) };
}
