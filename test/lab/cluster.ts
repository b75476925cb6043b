/**
 * A lab cluster: machines with one daemon each, a power switch and a client. Everything lives in one temporary
 * directory and in namespaces that disappear when this process exits.
 */
import { constants } from 'node:fs';
import { copyFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { get, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import { type Background, type Finished, run, until } from './command.ts';
import { Machine } from './namespaces.ts';
import { Network } from './network.ts';
import { PowerSwitch } from './power-switch.ts';
import { labPrograms } from './programs.ts';

const binaries = join(root, 'node_modules', '.bin');

/** One line of a daemon's log. */
export interface LogLine {
  readonly node: string;
  /** Unix time in milliseconds. */
  readonly time: number;
  readonly event: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export interface LabOptions {
  readonly nodes: readonly string[];
  /** The parent of the lab's directory. Defaults to the system's temporary directory. */
  readonly within?: string;
  /** The agent search path. Defaults to the daemon's own. */
  readonly agents?: readonly string[];
  /** The directory that contains `systole` and `systoled`. Defaults to `LAB_PROGRAMS`, or else to the checkout. */
  readonly programs?: string;
  /** Shell commands that every machine runs at boot, ending in `&&`. */
  readonly prepare?: string;
  /** Creates a special kind of machine, or returns undefined for an ordinary namespace machine. */
  readonly build?: (node: string, lab: Lab) => Machine | undefined;
  /** Adds hardware to a machine. Called at each power-on, after its first network interface is connected. */
  readonly wire?: (machine: Machine) => Promise<void>;
  /** The `quorum` section of every node's configuration file. */
  readonly quorum?: object;
  /** The `timing` section of every node's configuration file. */
  readonly timing?: object;
  /** Further settings for every node's configuration file. */
  readonly settings?: object;
  /** Settings that differ between nodes. */
  readonly settingsOf?: (node: string) => object;
  readonly onLog?: (line: LogLine) => void;
  /** Receives daemon output that is not a log line, such as startup errors. */
  readonly onText?: (node: string, text: string) => void;
}

export interface NodeStatus {
  readonly node: string;
  readonly dc?: string;
  readonly quorate: boolean;
  readonly nodes: readonly { readonly name: string; readonly state: string }[];
  readonly resources: readonly {
    readonly id?: string;
    readonly rsc?: string;
    readonly role: string;
    readonly nodes: readonly string[];
  }[];
  readonly degraded?: readonly { readonly healthCheck?: string }[];
  readonly transition: { readonly state: string };
}

export class Lab {
  readonly machines = new Map<string, Machine>();
  readonly client = new Machine('client');
  readonly network = new Network();
  readonly log: LogLine[] = [];
  readonly folder: string;
  readonly power: PowerSwitch;
  readonly #daemons = new Map<string, Background>();
  readonly #programs = new Map<string, string>();
  readonly #addresses = new Map<string, string>();
  readonly #options: LabOptions;

  private constructor(folder: string, options: LabOptions) {
    this.folder = folder;
    this.#options = options;
    this.power = new PowerSwitch(join(folder, 'power.sock'), {
      off: (node) => this.powerOff(node),
      on: (node) => this.boot(node),
      isOn: (node) => this.machine(node).isOn,
      has: (node) => this.machines.has(node),
    });
    for (const node of options.nodes) this.#add(node);
  }

  #add(node: string): void {
    const { build, prepare } = this.#options;
    this.machines.set(node, build?.(node, this) ?? new Machine(node, prepare));
  }

  /** Opens a lab with all machines powered on and no daemon running. */
  static async open(options: LabOptions): Promise<Lab> {
    const lab = new Lab(await mkdtemp(join(options.within ?? tmpdir(), 'systole-lab-')), options);
    try {
      await run([join(labPrograms(), 'systole'), 'key', 'generate', join(lab.folder, 'key')]);
      await lab.power.open();
      await lab.network.open();
      await lab.client.boot();
      await lab.network.connect(lab.client, '10.77.0.250/24', 'fd77::250/64');
      await Promise.all(options.nodes.map((node) => lab.switchOn(node)));
    } catch (error) {
      await lab.close();
      throw error;
    }
    return lab;
  }

  async close(): Promise<void> {
    await this.client.powerOff();
    await Promise.all([...this.machines.values()].map((machine) => machine.powerOff()));
    await this.network.close();
    await this.power.close().catch(() => undefined); // it is not open if opening the lab failed
    await rm(this.folder, { recursive: true, force: true });
  }

  /** Writes a file that every machine can see, and returns its path. */
  async file(name: string, content: string): Promise<string> {
    const path = join(this.folder, name);
    await writeFile(path, content);
    return path;
  }

  /** Whether either of two nodes has quorum alone. */
  get isTwoNode(): boolean {
    const { quorum = {} } = this.#options;
    return 'two_node' in quorum && quorum.two_node === true;
  }

  machine(node: string): Machine {
    const machine = this.machines.get(node);
    if (machine === undefined) throw new Error(`no machine ${node}`);
    return machine;
  }

  get nodes(): readonly string[] {
    return [...this.machines.keys()];
  }

  /** The machine's number: 1, 2, … in the order of the nodes. */
  number(node: string): number {
    return this.nodes.indexOf(node) + 1;
  }

  /** The node's IP address: 10.77.0.1, 10.77.0.2, … in the order of the nodes, unless it has been changed. */
  address(node: string): string {
    return this.#addresses.get(node) ?? `10.77.0.${this.number(node)}`;
  }

  /** Gives the machine another address from its next boot on. */
  setAddress(node: string, address: string): void {
    this.#addresses.set(node, address);
  }

  /** Powers the machine on and starts its daemon, as init would. */
  async boot(node: string): Promise<void> {
    if (!this.machine(node).isOn) await this.switchOn(node);
    await this.startDaemon(node);
  }

  /** Powers the machine on without starting its daemon. */
  async switchOn(node: string): Promise<void> {
    const machine = this.machine(node);
    await machine.boot();
    await this.network.connect(machine, `${this.address(node)}/24`, `fd77::${this.number(node)}/64`);
    await this.#options.wire?.(machine);
  }

  /** Cuts the machine's power: all processes and the network interface disappear immediately. */
  async powerOff(node: string): Promise<void> {
    await this.machine(node).powerOff();
    this.#daemons.delete(node);
  }

  /** Adds a machine that the running nodes do not know yet. */
  async addMachine(node: string): Promise<void> {
    this.#add(node);
    await this.switchOn(node);
  }

  async startDaemon(node: string): Promise<void> {
    await mkdir(join(this.folder, node), { recursive: true });
    const file = join(this.folder, node, 'systole.yaml');
    await writeFile(file, JSON.stringify(this.#configuration(node), undefined, 2));
    // All nodes start with the same key. After that, each node keeps its own key file.
    await copyFile(join(this.folder, 'key'), join(this.folder, node, 'key'), constants.COPYFILE_EXCL).catch(
      (error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw error;
      },
    );
    this.restartDaemon(node);
  }

  /** Starts the daemon with its existing files. */
  restartDaemon(node: string): void {
    const machine = this.machine(node);
    const file = join(this.folder, node, 'systole.yaml');
    const daemon = machine.start(
      [this.#program('systoled', node), '--config', file],
      (line) => this.#read(node, line),
      this.#environment(),
    );
    this.#daemons.set(node, daemon);
  }

  /** The daemon's PID in the host's namespace. Its launcher execs it, so the PID is the launcher's. */
  async daemonPid(node: string): Promise<number> {
    const found = await this.machine(node).tryRun(['pgrep', '-o', '-f', 'daemon/src/main.ts|systoled']);
    const inside = found.stdout.trim();
    const { stdout } = await this.machine(node).tryRun(['cat', `/proc/${inside}/cmdline`]);
    if (!stdout.includes('systoled') && !stdout.includes('main.ts')) throw new Error(`no daemon on ${node}`);
    return Number(inside);
  }

  /** Sends a signal to the daemon only. */
  async signalDaemon(node: string, signal: string): Promise<void> {
    await this.machine(node).run('kill', `-${signal}`, String(await this.daemonPid(node)));
  }

  daemon(node: string): Background {
    const daemon = this.#daemons.get(node);
    if (daemon === undefined) throw new Error(`no daemon was started on ${node}`);
    return daemon;
  }

  /** Runs the shell on a node. @throws Error if it fails. */
  async systole(node: string, ...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.trySystole(node, words);
    if (code === 0) return stdout;
    // A command that was killed at its timeout has not said what it was waiting for.
    const state = code === 255 ? `\n${await this.describe()}` : '';
    throw new Error(`systole ${words.join(' ')} on ${node} exited with ${code}: ${stderr}${stdout}${state}`);
  }

  trySystole(node: string, words: readonly string[], input?: string): Promise<Finished> {
    const command = [this.#program('systole', node), '--config', join(this.folder, node, 'systole.yaml'), ...words];
    return this.machine(node).tryRun(command, {
      environment: this.#environment(),
      // A takeover may rehearse, switch, watch and roll back in one command. A restart may wait for client probes that pause.
      ...(words.includes('takeover') || words.includes('restart') ? { timeoutMs: 180_000 } : {}),
      ...(input === undefined ? {} : { input }),
    });
  }

  /** Starts the shell on a node, and passes each line of its output and error streams to `onLine`. */
  startSystole(node: string, words: readonly string[], onLine: (line: string) => void): Background {
    const command = [this.#program('systole', node), '--config', join(this.folder, node, 'systole.yaml'), ...words];
    return this.machine(node).start(command, onLine, this.#environment());
  }

  /**
   * The daemon's status, or undefined if it does not respond. It connects to the socket through the machine's file
   * system, because starting the shell for each poll would cost more than the cluster under test.
   */
  async status(node: string): Promise<NodeStatus | undefined> {
    const machine = this.machine(node);
    return machine.isOn ? readStatus(machine.apiSocket) : undefined;
  }

  /** Sends a request to the daemon's API. @throws Error if the daemon refuses it or does not respond. */
  ask<T = unknown>(node: string, method: 'GET' | 'POST', path: string, body?: unknown): Promise<T> {
    const socketPath = this.machine(node).apiSocket;
    return new Promise((resolve, reject) => {
      const headers = { 'content-type': 'application/json' };
      const asked = request({ socketPath, path, method, headers, timeout: 10_000 }, (response) => {
        let text = '';
        response.setEncoding('utf8');
        response.on('data', (part: string) => (text += part));
        response.on('end', () => {
          if (response.statusCode === 200) resolve(JSON.parse(text) as T);
          else reject(new Error(`${path} on ${node}: ${text}`));
        });
      });
      asked.on('timeout', () => asked.destroy(new Error(`${path} on ${node}: no response`)));
      asked.on('error', reject);
      asked.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  /** Waits until these nodes see each other online and the cluster is idle. */
  async settled(nodes: readonly string[], timeoutMs = 60_000): Promise<NodeStatus> {
    const [first = ''] = nodes;
    return this.until(
      `${nodes.join(', ')} are online and idle`,
      async () => {
        const status = await this.status(first);
        const isOnline = (name: string): boolean =>
          status?.nodes.some((node) => node.name === name && node.state === 'online') ?? false;
        return status !== undefined && status.transition.state === 'idle' && nodes.every(isOnline) ? status : undefined;
      },
      timeoutMs,
      200,
    );
  }

  /** Like the `until` function, but a timeout error includes the cluster's state and the daemons' last log lines. */
  async until<T>(...wait: Parameters<typeof until<T>>): Promise<T> {
    try {
      return await until<T>(...wait);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${await this.describe()}`, { cause: error });
    }
  }

  /** The state of each node, and the last log lines of the daemons. */
  async describe(): Promise<string> {
    const machines = [...this.machines].map(async ([node, machine]) => {
      // The socket of a machine with its own kernel may not be reachable from here, so other nodes report on it.
      const status = await this.status(node).catch(() => undefined);
      const members = status?.nodes.map(({ name, state }) => `${name} ${state}`).join(', ') ?? 'no response';
      return `${node} (${machine.isOn ? 'on' : 'off'}): ${members}; ${JSON.stringify(status?.transition ?? {})}`;
    });
    const said = this.log.slice(-60).map(({ time, node, msg }) => `${new Date(time).toISOString()} ${node} ${msg}`);
    return [...(await Promise.all(machines)), ...said].join('\n');
  }

  /** Makes a node use the programs in this directory, such as another release, from its next start on. */
  usePrograms(node: string, folder: string): void {
    this.#programs.set(node, folder);
  }

  #program(name: string, node: string): string {
    return join(this.#programs.get(node) ?? this.#options.programs ?? labPrograms(), name);
  }

  #configuration(node: string): object {
    const own = join(this.folder, node);
    return {
      cluster: 'lab',
      node,
      nodes: this.nodes,
      state: join(own, 'state'),
      run: '/run/systole', // private to the machine, and erased when it loses power
      key: join(own, 'key'),
      links: [{ address: this.address(node), multicast: '239.255.77.1', port: 5405 }],
      api: { socket: '/run/systole/systole.sock' },
      quorum: this.#options.quorum ?? {},
      timing: this.#options.timing ?? { profile: 'lan' },
      ...this.#options.settings,
      ...this.#options.settingsOf?.(node),
      ...(this.#options.agents === undefined ? {} : { agents: this.#options.agents }),
    };
  }

  #environment(): NodeJS.ProcessEnv {
    // Keep the tests away from the settings of the user who runs them.
    return {
      ...process.env,
      PATH: `${labPrograms()}:${binaries}:${process.env['PATH'] ?? ''}`,
      XDG_CONFIG_HOME: this.folder,
    };
  }

  #read(node: string, text: string): void {
    let line: LogLine | undefined;
    try {
      const read = JSON.parse(text) as Omit<LogLine, 'time'> & { readonly time: string };
      line = { ...read, node, time: Date.parse(read.time) } as LogLine;
    } catch {
      this.#options.onText?.(node, text);
    }
    if (line === undefined) return;
    this.log.push(line);
    this.#options.onLog?.(line);
  }
}

/** The status of the daemon at this socket, or undefined if it does not respond. */
export function readStatus(socketPath: string): Promise<NodeStatus | undefined> {
  return new Promise((resolve) => {
    const request = get({ socketPath, path: '/v1/status', timeout: 5000 }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (part: string) => (text += part));
      response.on('end', () => resolve(response.statusCode === 200 ? (JSON.parse(text) as NodeStatus) : undefined));
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(undefined)); // the daemon is not running
  });
}
