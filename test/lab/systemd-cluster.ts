/** A cluster of machines with systemd, the Debian package and simulated BMCs, formed as the README describes. */
import { appendFileSync } from 'node:fs';
import process from 'node:process';
import type { Lab } from './cluster.ts';
import { type Finished, until } from './command.ts';
import { guestTiming, type KernelOptions, openInstalledKernelMachines } from './installed-kernel-machines.ts';
import { type InstalledMachines, type InstallOptions, openInstalledMachines, runAsRoot } from './installed-machines.ts';
import { KernelMachine } from './kernel-machine.ts';
import { ManagementBoards } from './management-boards.ts';

const commandTimeoutMs = 240_000;
/** Without this delay, a fenced node could be back before the fence agent has exited, which a real server never is. */
const firmwareS = 10;

interface Formation {
  readonly name?: string;
  /** The default is all machines. */
  readonly members?: readonly string[];
  /** Further options of `systole cluster init`. */
  readonly options?: string;
}

export class SystemdCluster implements AsyncDisposable {
  readonly machines: InstalledMachines;
  readonly #boards: ManagementBoards;
  #members: readonly string[] | undefined;

  private constructor(machines: InstalledMachines) {
    this.machines = machines;
    this.#boards = new ManagementBoards(machines.lab);
  }

  static async open(
    debianPackage: string,
    nodes: readonly string[] = ['n1', 'n2'],
    install: InstallOptions = {},
  ): Promise<SystemdCluster> {
    return new SystemdCluster(await openInstalledMachines(debianPackage, nodes, { firmwareS, ...install }));
  }

  /** Like `open`, but each machine has its own kernel. `base` is their root file system. */
  static async openWithKernels(
    debianPackage: string,
    base: string,
    options: KernelOptions,
    nodes: readonly string[] = ['n1', 'n2'],
  ): Promise<SystemdCluster> {
    return new SystemdCluster(await openInstalledKernelMachines(debianPackage, nodes, base, options));
  }

  get hasOwnKernels(): boolean {
    return this.nodes.some((node) => this.lab.machine(node) instanceof KernelMachine);
  }

  get nodes(): readonly string[] {
    return this.lab.nodes;
  }

  /** The members of the first cluster that was formed. Other machines are remote nodes, or belong to another site. */
  get members(): readonly string[] {
    return this.#members ?? this.nodes;
  }

  /** Where an operator types commands about a node: on the node itself if it is a member, and otherwise on one that is on. */
  memberFor(node: string | undefined): string {
    const { members, lab } = this;
    return members.find((one) => one === node) ?? members.find((one) => lab.machine(one).isOn) ?? 'n1';
  }

  get lab(): Lab {
    return this.machines.lab;
  }

  /** Runs a script as root on a node or on `client`. It is logged to the file in `LAB_LOG`. */
  async trySh(node: string, script: string): Promise<Finished> {
    const machine = node === 'client' ? this.lab.client : this.lab.machine(node);
    const finished = machine.isOn
      ? await runAsRoot(machine, `cd /\n${script}`, commandTimeoutMs)
      : { code: 255, stdout: `${node} is off`, stderr: '' };
    const logFile = process.env['LAB_LOG'];
    const entry = `[${new Date().toISOString()} ${node}, exit status ${finished.code}] ${script}\n${finished.stdout}\n`;
    if (logFile !== undefined) appendFileSync(logFile, entry);
    return finished;
  }

  /** Like `trySh`, but throws if the script fails. @returns its trimmed output. */
  async sh(node: string, script: string): Promise<string> {
    const { code, stdout } = await this.trySh(node, script);
    if (code !== 0) throw new Error(`on ${node}, exit status ${code}: ${script}\n${stdout}`);
    return stdout.trim();
  }

  async onAll(script: string): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.sh(node, script)));
  }

  async form(profile = 'wan', { name = 'lab', members = this.nodes, options = '' }: Formation = {}): Promise<void> {
    this.#members ??= members;
    const [first = '', ...others] = members;
    const quorum = members.length === 2 ? '--two-node' : '';
    const init = `systole cluster init --name ${name} --address ${this.lab.address(first)} --nodes ${members.join()} ${quorum} ${options}`;
    const [token] = /systole1\.\S+/u.exec(await this.sh(first, init)) ?? [];
    for (const node of others) await this.sh(node, `systole cluster join ${token} --address ${this.lab.address(node)}`);
    const timing = this.hasOwnKernels ? guestTiming : `{ profile: ${profile} }`;
    const start = `echo 'timing: ${timing}' >>/etc/systole/systole.yaml; systole cluster enable; systole cluster start`;
    await Promise.all(members.map((node) => this.sh(node, start)));
    await this.sh(first, 'systole cluster wait_for_startup');
  }

  async configure(text: string, node = this.nodes[0] ?? ''): Promise<void> {
    await this.sh(node, `systole --wait configure <<'END'\n${text}\ncommit\nEND`);
  }

  /** Adds the fence devices of these nodes to the cluster of the first. */
  async enableFencing(nodes = this.nodes): Promise<void> {
    if (!this.#boards.machine.isOn) await this.#boards.open();
    const devices = nodes.map((node) => this.#boards.device(node, node === nodes[0] ? 'pcmk_delay_base=5s' : ''));
    await this.configure(devices.join('\n'), nodes[0]);
  }

  /** Waits until the node has booted and is a member again. */
  async hasJoined(node: string): Promise<void> {
    const isOnline = async (): Promise<boolean> =>
      new RegExp(`${node} +online`, 'u').test((await this.trySh(node, 'systole status')).stdout);
    await until(`${node} has joined`, isOnline, commandTimeoutMs, 3000);
  }

  async reboot(node: string): Promise<void> {
    await this.rebootMachine(node);
    await this.hasJoined(node);
  }

  /** Does not wait for the daemon. */
  async rebootMachine(node: string): Promise<void> {
    let wasOff = false;
    void this.lab.machine(node).off.then(() => (wasOff = true));
    await this.trySh(node, 'systemctl reboot');
    const hasRebooted = (): boolean => wasOff && this.lab.machine(node).isOn;
    await until(`${node} has rebooted`, hasRebooted, commandTimeoutMs, 500);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#boards.close();
    await this.machines[Symbol.asyncDispose]();
  }
}
