/** Three real daemons on the loopback interface, each with its own directory, and a simulated power switch. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { consoleFiles } from '@systole/api';
import { sh } from '@systole/kernel';
import { type LogLine, type NodeStatus, readStatus } from '../../test/lab/cluster.ts';
import { run } from '../../test/lab/command.ts';
import { PowerSwitch } from '../../test/lab/power-switch.ts';
import { root } from '../../test/support/repository.ts';
import {
  type ClusterOptions,
  consolePort,
  DemoCluster,
  environmentOf,
  type Invocation,
  nodes,
} from './demo-cluster.ts';
import { Relay } from './relay.ts';

const commandAgent = join(root, 'packages/ra/agents/command/command');

interface Options extends ClusterOptions {
  /** The cluster stays up on a busy laptop, so it must not mistake a stall for a failure. */
  readonly isSandbox?: boolean;
}

export class LoopbackCluster extends DemoCluster {
  readonly #network = new Relay(nodes);
  readonly #directory: string;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #options: Options;
  readonly #power: PowerSwitch;
  /** The processes of each node that is powered on. */
  readonly #processes = new Map<string, ChildProcess[]>();

  private constructor(directory: string, options: Options) {
    super(options);
    this.#directory = directory;
    this.#options = options;
    this.#environment = environmentOf(options, directory);
    this.#power = new PowerSwitch(join(directory, 'power.sock'), {
      off: (node) => this.powerOff(node),
      on: (node) => this.powerOn(node),
      isOn: (node) => this.#processes.has(node),
      has: (node) => nodes.some((name) => name === node),
    });
  }

  /** The caller must call `close`, even if `start` fails. */
  static async create(options: Options): Promise<LoopbackCluster> {
    return new LoopbackCluster(await mkdtemp(join(tmpdir(), 'systole-demo-')), options);
  }

  protected async boot(): Promise<string> {
    await run([join(this.#options.programs, 'systole'), 'key', 'generate', join(this.#directory, 'key')], {
      environment: this.#environment,
    });
    await this.#power.open();
    await this.#network.open();
    await Promise.all(nodes.map((node) => this.powerOn(node)));
    return this.#power.socketPath;
  }

  protected async file(name: string, content: string): Promise<string> {
    const path = join(this.#directory, name);
    await writeFile(path, content);
    return path;
  }

  async close(): Promise<void> {
    await Promise.all(nodes.map((node) => this.powerOff(node)));
    this.#network.close();
    await this.#power.close();
    await rm(this.#directory, { recursive: true, force: true });
  }

  get poweredOn(): readonly string[] {
    return nodes.filter((node) => this.#processes.has(node));
  }

  /** The nodes share the loopback interface, so an address on it follows the service. */
  get serviceAddress(): string {
    return this.#network.serviceAddress;
  }

  isolate(node: string): Promise<void> {
    return Promise.resolve(void this.#network.isolated.add(node));
  }

  reconnect(): Promise<void> {
    return Promise.resolve(this.#network.isolated.clear());
  }

  agentDirectory(node: string): string {
    return join(this.#directory, node, 'agents');
  }

  async powerOn(node: string): Promise<void> {
    if (this.#processes.has(node)) return;
    const processes: ChildProcess[] = [];
    this.#processes.set(node, processes);
    const own = join(this.#directory, node);
    const { isSandbox = false, hasConsole = false } = this.#options;
    // Browsers share cookies between the ports of one host, so each console has its own address.
    const listen = `${this.#network.addressOf(node)}:${consolePort}`;
    await mkdir(this.agentDirectory(node), { recursive: true });
    // Only root can write to /var/log, and the nodes must not share their logs.
    await writeFile(join(own, 'environment'), `SYSTOLE_LOG_DIRECTORY=${join(own, 'log')}\n`);
    await writeFile(
      this.#configurationFile(node),
      JSON.stringify({
        cluster: 'demo',
        node,
        nodes,
        state: join(own, 'state'),
        run: join(own, 'run'),
        key: join(this.#directory, 'key'),
        links: [this.#network.linkOf(node)],
        api: { socket: join(own, 'systole.sock') },
        environment_file: join(own, 'environment'),
        ...(isSandbox ? { timing: { profile: 'wan' } } : {}),
        ...(hasConsole ? { console: { listen, may: 'configure' } } : {}),
      }),
    );
    const env = { ...this.#environment, HA_RSCTMP: this.agentDirectory(node) };
    const daemon = spawn(join(this.#options.programs, 'systoled'), ['--config', this.#configurationFile(node)], {
      stdio: ['ignore', 'pipe', 'inherit'],
      // Ctrl-C at the sandbox's prompt must not reach the nodes.
      detached: isSandbox,
      env,
    });
    processes.push(daemon);
    createInterface({ input: daemon.stdout }).on('line', (text) => {
      const line = JSON.parse(text) as Omit<LogLine, 'time'> & { readonly time: string };
      this.#options.onLog({ ...line, node, time: Date.parse(line.time) } as LogLine);
    });
    if (!hasConsole) return;
    // The console process reads the settings that the daemon publishes, so it starts when they exist.
    const directory = join(own, 'run', 'console');
    const waitForSettings = setInterval(() => {
      const isOff = this.#processes.get(node) !== processes;
      if (!isOff && !existsSync(join(directory, consoleFiles.settings))) return;
      clearInterval(waitForSettings);
      if (!isOff)
        processes.push(
          spawn(join(this.#options.programs, 'systole-console'), ['--folder', directory], {
            stdio: ['ignore', 'ignore', 'inherit'],
            detached: isSandbox,
            env,
          }),
        );
    }, 100);
  }

  async powerOff(node: string): Promise<void> {
    const running = (this.#processes.get(node) ?? []).filter(
      ({ exitCode, signalCode }) => exitCode === null && signalCode === null,
    );
    this.#processes.delete(node);
    const exits = running.map((child) => once(child, 'exit'));
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(exits);
    await this.#killCommands(node);
    for (const volatile of [this.agentDirectory(node), join(this.#directory, node, 'run')])
      await rm(volatile, { recursive: true, force: true, maxRetries: 5 });
  }

  /** The commands of services outlive a daemon, but not a power cut. Their agent finds all their processes. */
  async #killCommands(node: string): Promise<void> {
    const cwd = this.agentDirectory(node);
    for (const name of globSync('command-*', { cwd })) {
      const instance = { OCF_RESOURCE_INSTANCE: name.slice('command-'.length), OCF_RESKEY_kill_after: '0' };
      await run([commandAgent, 'stop'], { environment: { ...this.#environment, ...instance, HA_RSCTMP: cwd } });
    }
  }

  #configurationFile(node: string): string {
    return join(this.#directory, node, 'systole.yaml');
  }

  shellCommand(node: string): string {
    return sh`${join(this.#options.programs, 'systole')} --config ${this.#configurationFile(node)}`;
  }

  protected on(node: string, argv: readonly string[]): Invocation {
    return { argv, environment: { ...this.#environment, SYSTOLE_CONFIG: this.#configurationFile(node) } };
  }

  protected status(node: string): Promise<NodeStatus | undefined> {
    return readStatus(join(this.#directory, node, 'systole.sock'));
  }
}
