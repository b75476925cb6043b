/** A cluster of machines with systemd, the Debian package and simulated BMCs, formed as the README describes. */
import { appendFileSync } from 'node:fs';
import process from 'node:process';
import type { Lab } from './cluster.ts';
import { type Finished, until } from './command.ts';
import { type InstalledMachines, openInstalledMachines, runAsRoot } from './installed-machines.ts';
import { ManagementBoards } from './management-boards.ts';

const commandTimeoutMs = 240_000;
/** Without this delay, a fenced node could be back before the fence agent has exited, which a real server never is. */
const firmwareS = 10;

export class SystemdCluster implements AsyncDisposable {
  readonly machines: InstalledMachines;
  readonly #boards: ManagementBoards;

  private constructor(machines: InstalledMachines) {
    this.machines = machines;
    this.#boards = new ManagementBoards(machines.lab);
  }

  static async open(debianPackage: string, nodes: readonly string[] = ['n1', 'n2']): Promise<SystemdCluster> {
    return new SystemdCluster(await openInstalledMachines(debianPackage, nodes, { firmwareS }));
  }

  get nodes(): readonly string[] {
    return this.lab.nodes;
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

  async form(profile = 'wan'): Promise<void> {
    const quorum = this.nodes.length === 2 ? '--two-node' : '';
    const init = `systole cluster init --name lab --address ${this.lab.address('n1')} --nodes ${this.nodes.join()} ${quorum}`;
    const [token] = /systole1\.\S+/u.exec(await this.sh('n1', init)) ?? [];
    for (const node of this.nodes.slice(1))
      await this.sh(node, `systole cluster join ${token} --address ${this.lab.address(node)}`);
    await this.onAll(
      `echo 'timing: { profile: ${profile} }' >>/etc/systole/systole.yaml; systole cluster enable; systole cluster start`,
    );
    await this.sh('n1', 'systole cluster wait_for_startup');
  }

  async configure(text: string): Promise<void> {
    await this.sh('n1', `systole --wait configure <<'END'\n${text}\ncommit\nEND`);
  }

  async enableFencing(): Promise<void> {
    await this.#boards.open();
    const devices = this.nodes.map((node) => this.#boards.device(node, node === 'n1' ? 'pcmk_delay_base=5s' : ''));
    await this.configure(devices.join('\n'));
  }

  /** Waits until the node has booted and is a member again. */
  async hasJoined(node: string): Promise<void> {
    const isOnline = async (): Promise<boolean> =>
      new RegExp(`${node} +online`, 'u').test((await this.trySh(node, 'systole status')).stdout);
    await until(`${node} has joined`, isOnline, commandTimeoutMs, 3000);
  }

  async reboot(node: string): Promise<void> {
    const { pid } = this.lab.machine(node);
    await this.trySh(node, 'systemctl reboot');
    const hasRebooted = (): boolean => this.lab.machine(node).isOn && this.lab.machine(node).pid !== pid;
    await until(`${node} has rebooted`, hasRebooted, commandTimeoutMs, 500);
    await this.hasJoined(node);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#boards.close();
    await this.machines[Symbol.asyncDispose]();
  }
}
