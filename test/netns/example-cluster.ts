/**
 * A cluster for following an example's README: machines with systemd and the Debian package, and one simulated BMC per node.
 * `examples/README.md` lists what differs from real hardware.
 */
import { appendFileSync } from 'node:fs';
import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import type { FencingRow } from '@systole/api';
import { describe, expect, onTestFailed, vi } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import type { Finished } from '../lab/command.ts';
import { debianRoot } from '../lab/debian-roots.ts';
import {
  guestTiming,
  type KernelOptions,
  labPackages,
  openInstalledKernelMachines,
} from '../lab/installed-kernel-machines.ts';
import { type InstalledMachines, type InstallOptions, openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { forPlatform } from '../lab/platform.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { read, root } from '../support/repository.ts';
import { notHere } from './cluster.ts';
import { perform, sectionOf, stepsOf } from './manual-steps.ts';

/** Declares tests that follow examples. The timeout includes the first download of their packages. */
export function describeExamples(tests: () => void): void {
  describe('the example', { ...skipIf(notHere, needs('debootstrap').unmet), timeout: 1_800_000 }, tests);
}

export interface ExampleOptions {
  readonly nodes: readonly string[];
  /** The nodes that form a cluster before the first step. The default is all of them. */
  readonly members?: readonly string[];
  /** False if the README forms its own cluster, or has steps that come before `form`. */
  readonly formsCluster?: boolean;
  /** Addresses or their prefixes in the example, and the lab's. The BMCs in 10.77.2.0/24 are always replaced. */
  readonly addresses?: Readonly<Record<string, string>>;
  /** The section whose `apt install` commands decide what is installed, if the README has several variants. */
  readonly section?: string;
  /** Overrides how the machines are installed. With a `base`, the README's packages must be in it. */
  readonly install?: InstallOptions;
  /** Gives each machine its own kernel, and a second disk. */
  readonly kernels?: KernelOptions;
  /** A line for each node's configuration file. */
  readonly timing?: string;
}

/** Without this delay, a fenced node could be back before the fence agent has exited, which a real server never is. */
const firmwareS = 10;

let debianPackage: Promise<string> | undefined;

/** The packages from Debian's archive that the `apt install` commands of a text name. */
export const packagesIn = (markdown: string): readonly string[] =>
  stepsOf(forPlatform(markdown))
    .flatMap(({ script }) => [...script.matchAll(/^apt install ([^#\n]*)/gmu)])
    .flatMap(([, words = '']) => words.trim().split(/\s+/u))
    .filter((word) => /^[a-z0-9][a-z0-9.+-]*$/u.test(word));

/** The packages that all examples need. */
export const commonPackages = (): readonly string[] => packagesIn(read('examples/README.md'));

/**
 * If the README installs packages, the machines have only those and the ones that all examples need. Otherwise they have the
 * host's programs.
 */
async function openMachines(readme: string, { nodes, install, kernels }: ExampleOptions): Promise<InstalledMachines> {
  const built = await (debianPackage ??= buildDebianPackage());
  const packages = packagesIn(readme);
  if (packages.length === 0 || install?.base !== undefined)
    return openInstalledMachines(built, nodes, { firmwareS, ...install });
  const common = commonPackages();
  if (kernels !== undefined)
    return openInstalledKernelMachines(built, nodes, await debianRoot(common, labPackages, packages), kernels);
  const base = await debianRoot(common, packages);
  return openInstalledMachines(built, nodes, { base, usesApt: true, startsEnabledUnits: true, firmwareS, ...install });
}

export class ExampleCluster implements AsyncDisposable {
  readonly machines: InstalledMachines;
  readonly boards: ManagementBoards;
  /** The copy of the example, with the lab's addresses, in which the nodes' scripts run. */
  get directory(): string {
    return join(this.machines.shared, this.#name);
  }

  #name: string;
  readonly #options: ExampleOptions;
  /** Every script with its output, and finally the state of the machines. It is printed if the test fails. */
  readonly #transcript: string[] = [];
  readonly #poweredOff = new Set<string>();
  readonly #openedAt = performance.now();

  private constructor(name: string, options: ExampleOptions, machines: InstalledMachines) {
    this.machines = machines;
    this.boards = new ManagementBoards(machines.lab);
    this.#name = name;
    this.#options = options;
  }

  /** Call it inside a test. `name` is a directory in `examples`. */
  static async open(name: string, options: ExampleOptions): Promise<ExampleCluster> {
    const page = `examples/${name}/README.md`;
    const readme = options.section === undefined ? read(page) : sectionOf(page, options.section);
    const cluster = new ExampleCluster(name, options, await openMachines(readme, options));
    onTestFailed(() => void process.stderr.write(cluster.#transcript.join('')));
    try {
      await cluster.boards.open();
      await cluster.continueWith(name);
      if (options.formsCluster !== false) await cluster.form();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  get lab(): Lab {
    return this.machines.lab;
  }

  get #page(): string {
    return `examples/${this.#name}/README.md`;
  }

  get #members(): readonly string[] {
    return this.#options.members ?? this.#options.nodes;
  }

  #forLab(text: string): string {
    return Object.entries({ '10.77.2.': '10.77.0.20', ...this.#options.addresses }).reduce(
      (result, [published, actual]) => result.replaceAll(published, actual),
      forPlatform(text),
    );
  }

  /** Switches to an example that builds on the current one. */
  async continueWith(name: string): Promise<void> {
    this.#name = name;
    await cp(join(root, 'examples', name), this.directory, { recursive: true });
    const entries = await readdir(this.directory, { recursive: true, withFileTypes: true });
    for (const path of entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name)))
      await writeFile(path, this.#forLab(await readFile(path, 'utf8')));
  }

  /** Forms a cluster as the manual's IPMI pair does. `options` are added to `systole cluster init`. */
  async form(name = 'lab', members = this.#members, options = ''): Promise<void> {
    const [first = '', ...others] = members;
    const quorum = members.length === 2 ? '--two-node' : '';
    const created = await this.sh(
      first,
      `systole cluster init --name ${name} --address ${this.lab.address(first)} --nodes ${members.join()} ${quorum} ${options}`,
    );
    const [token] = /systole1\.\S+/u.exec(created) ?? [];
    await Promise.all(
      others.map((node) => this.sh(node, `systole cluster join ${token} --address ${this.lab.address(node)}`)),
    );
    const { kernels, timing: line = kernels && `timing: ${guestTiming}` } = this.#options;
    const timing = line === undefined ? '' : `echo '${line}' >>/etc/systole/systole.yaml\n`;
    await Promise.all(members.map((node) => this.sh(node, `${timing}systole cluster enable; systole cluster start`)));
    await this.sh(first, 'systole cluster wait_for_startup');
  }

  #record(text: string): void {
    const entry = `[${this.#page} ${((performance.now() - this.#openedAt) / 1000).toFixed(1)} s] ${text.trimEnd()}\n`;
    this.#transcript.push(entry);
    const logFile = process.env['LAB_LOG'];
    if (logFile !== undefined) appendFileSync(logFile, entry);
  }

  /** Runs a script as root, in the example's directory on a node, or in a scratch directory on `client`. */
  async trySh(node: string, script: string): Promise<Finished> {
    const finished = await this.machines.sh(node, `cd ${node === 'client' ? '/run' : this.directory}\n${script}`);
    this.#record(`${node}, exit status ${finished.code}: ${script}\n${finished.stdout}`);
    return finished;
  }

  /** Like `trySh`, but the script must succeed. @returns its trimmed output. */
  async sh(node: string, script: string): Promise<string> {
    const { code, stdout } = await this.trySh(node, script);
    expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
    return stdout.trim();
  }

  /** Repeats a check until it passes. */
  eventually<T>(check: () => Promise<T>): Promise<T> {
    return vi.waitFor(
      check,
      this.#options.kernels === undefined ? { timeout: 90_000, interval: 1500 } : { timeout: 180_000, interval: 5000 },
    );
  }

  /**
   * Runs the steps of the README, or of one section with its subsections.
   *
   * @param places The machines that descriptions in the steps' comments stand for, such as `{ 'the old primary': ['n2'] }`.
   */
  async follow(heading?: string, places: Readonly<Record<string, readonly string[]>> = {}): Promise<void> {
    const steps = stepsOf(heading === undefined ? read(this.#page) : sectionOf(this.#page, heading));
    expect(steps, `the steps in ${this.#page}`).not.toEqual([]);
    const known: typeof places = { 'every node': this.#options.nodes, 'a client': ['client'], ...places };
    await perform(steps, {
      machinesAt: (place) => known[place] ?? [place],
      sh: (node, script) => this.trySh(node, this.#forLab(script)),
      eventually: (check) => this.eventually(check),
    });
  }

  /** Stops the whole cluster and starts it again. */
  async restart(): Promise<void> {
    await this.sh(this.#survivor, 'systole --force cluster stop --all');
    const start = 'while systemctl -q is-active systoled; do sleep 0.2; done; systole cluster start';
    await Promise.all(this.#members.map((node) => this.sh(node, start)));
    await this.expectHealthy();
  }

  /** Gives every node a turn of patching, and then restarts the cluster. Neither may need an operator. */
  async patchAndRestart(): Promise<void> {
    for (const node of this.#members) await this.sh(node, 'systole node reboot --if-needed --run true');
    await this.restart();
  }

  /** Stops and deletes resources, and their constraints. */
  async remove(...resources: readonly string[]): Promise<void> {
    const ids = resources.join(' ');
    await this.sh(this.#survivor, `systole --wait resource stop ${ids}; systole --wait configure delete ${ids}`);
  }

  /** A member that has not lost power in this test, or else any that is on. */
  get #survivor(): string {
    const running = this.#members.filter((node) => this.lab.machine(node).isOn);
    return running.find((node) => !this.#poweredOff.has(node)) ?? running[0] ?? '';
  }

  /** Waits until the resource runs on exactly one node other than `notOn`, and returns that node. */
  holderOf(resource: string, notOn?: string): Promise<string> {
    return this.eventually(async () => {
      const node = await this.sh(this.#survivor, `systole status query ${resource} get-nodes`);
      expect(this.#options.nodes.filter((one) => one !== notOn)).toContain(node);
      return node;
    });
  }

  /** Cuts a node's power, and waits until the cluster has fenced it through its BMC. */
  powerOff(node: string): Promise<void> {
    return this.fail(node, () => this.lab.powerOff(node));
  }

  /** Injects a fault, and waits until the cluster has fenced the node through its BMC. */
  async fail(node: string, inject: () => Promise<void>): Promise<void> {
    const fenced = async (): Promise<number> => (await this.fencedNodes()).filter((one) => one === node).length;
    this.#poweredOff.add(node);
    const before = await fenced();
    await inject();
    this.#record(`${node} has failed`);
    await this.eventually(async () => expect(await fenced()).toBeGreaterThan(before));
  }

  /** The target of each completed fencing operation. */
  async fencedNodes(): Promise<readonly string[]> {
    const history = JSON.parse(
      await this.sh(this.#survivor, 'systole --json stonith history'),
    ) as readonly FencingRow[];
    return history.filter(({ state }) => state === 'ok').map(({ target }) => target);
  }

  /** `systole verify` finds no warning or error in the live configuration. */
  async expectNoWarnings(node = this.#survivor): Promise<void> {
    const findings = JSON.parse(await this.sh(node, 'systole --json verify')) as readonly { readonly level: string }[];
    expect(findings.filter(({ level }) => level === 'warning' || level === 'error')).toEqual([]);
  }

  /** Waits until the cluster is healthy and has no weak point, which includes its standby checks. */
  async expectHealthy(node = this.#survivor): Promise<void> {
    await this.eventually(async () => {
      const resilience: unknown = JSON.parse(await this.sh(node, 'systole --json resilience'));
      expect(resilience).toMatchObject({ summary: 'Survives the loss of any one node' });
      expect(resilience).not.toHaveProperty('recentDifferences.0');
      await this.sh(node, 'systole status simple');
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#options.nodes.filter((node) => this.lab.machine(node).isOn);
    const report = 'journalctl --no-pager -q -n 80; ps -ef --forest | cut -c-200; systole status full';
    await Promise.all(running.map((node) => this.trySh(node, report)));
    await this.boards.close();
    await this.machines[Symbol.asyncDispose]();
  }
}
