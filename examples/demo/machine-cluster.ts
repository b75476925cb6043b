/**
 * Three machines made of namespaces, with a network of their own and real floating IP addresses. It needs root. This host's interfaces are
 * not changed: a browser reaches the consoles and the web server through forwarded loopback ports.
 */
import { rmSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { consoleFiles } from '@systole/api';
import { sh } from '@systole/kernel';
import { Lab, type NodeStatus } from '../../test/lab/cluster.ts';
import { detachPrograms, run } from '../../test/lab/command.ts';
import { withConsoleUser } from '../../test/lab/console-user.ts';
import { Machine } from '../../test/lab/namespaces.ts';
import {
  type ClusterOptions,
  consolePort,
  DemoCluster,
  environmentOf,
  type Invocation,
  nodes,
  shopPort,
} from './demo-cluster.ts';
import { forward } from './forward.ts';
import { Relay } from './relay.ts';

/** Each machine has its own, so that a database or a package of this host is out of its reach. */
export const privateDirectories = ['/etc', '/var/lib', '/var/log'] as const;

/** It keeps this host's settings, but not those of a Systole or a Redis that is in use here. */
const createDisk = String.raw`
mkdir -p "$0/var/lib" "$0/var/log"
cp -a /etc "$0/etc"
cd "$0"
rm -rf etc/systole etc/hosts etc/redis
printf '127.0.0.1 localhost\n10.77.0.1 n1\n10.77.0.2 n2\n10.77.0.3 n3\n' >etc/hosts
getent passwd redis >/dev/null || exit 0
install -d -o redis -g redis -m 750 etc/redis var/lib/redis var/log/redis
printf 'dir /var/lib/redis\nlogfile /var/log/redis/redis-server.log\n' | install -o redis -g redis -m 640 /dev/stdin etc/redis/redis.conf`;

const agentDirectory = '/run/resource-agents';
const consoleDirectory = '/run/systole/console';

interface Options extends ClusterOptions {
  /** The command that runs `systole-console` without root. */
  readonly unprivileged: readonly string[];
}

export class MachineCluster extends DemoCluster {
  override readonly floating = { web: '10.77.0.100', database: '10.77.0.101' };
  /** It only reserves the loopback addresses, which no other sandbox then uses. */
  readonly #loopback = new Relay(nodes);
  readonly #directory: string;
  readonly #unprivileged: readonly string[];
  readonly #forwarders: Server[] = [];
  #opening: Promise<Lab> | undefined;
  #opened: Lab | undefined;

  private constructor(directory: string, options: Options) {
    super(options);
    this.#directory = directory;
    this.#unprivileged = options.unprivileged;
  }

  /** The caller must call `close`, even if `start` fails. */
  static async create(options: Options): Promise<MachineCluster> {
    return new MachineCluster(await mkdtemp(join(tmpdir(), 'systole-demo-')), options);
  }

  get #lab(): Lab {
    if (this.#opened === undefined) throw new Error('the machines have not been started');
    return this.#opened;
  }

  protected async boot(): Promise<string> {
    const { programs, onLog, onProgress, hasConsole = false } = this.options;
    // Ctrl-C at the sandbox's prompt must not reach the nodes.
    detachPrograms();
    Object.assign(process.env, environmentOf(this.options, this.#directory), {
      LAB_PROGRAMS: programs,
      HA_RSCTMP: agentDirectory,
    });
    // It would lead the shell to a cluster of this host.
    delete process.env['SYSTOLE_CONFIG'];
    await this.#loopback.open();
    for (const node of nodes) await run(['sh', '-ec', createDisk, join(this.#directory, node)]);
    this.#opened = await (this.#opening = Lab.open({
      nodes,
      within: this.#directory,
      build: (node, { folder }) => new Machine(node, this.#bootCommands(node, join(folder, node, 'systole.yaml'))),
      wire: (machine) => this.#wire(machine),
      // The cluster stays up on a busy laptop, so it must not mistake a stall for a failure.
      timing: { profile: 'wan' },
      settingsOf: (node) => ({
        cluster: 'demo',
        ...(hasConsole && {
          console: { listen: `${this.#loopback.addressOf(node)}:${consolePort}`, may: 'configure' },
        }),
      }),
      onLog,
      onText: (node, text) => onProgress(`${node}: ${text}`),
    }));
    for (const node of hasConsole ? nodes : []) await this.#listen(node, this.#loopback.addressOf(node), consolePort);
    await this.#listen('client', this.serviceAddress, shopPort);
    this.#connect(this.#lab.client, this.floating.web, shopPort);
    await Promise.all(nodes.map((node) => this.#lab.startDaemon(node)));
    return this.#lab.power.socketPath;
  }

  #bootCommands(node: string, configuration: string): string {
    const mounts = privateDirectories.map((path) => sh`mount --bind ${join(this.#directory, node, path)} ${path}`);
    const link = sh`mkdir -p /etc/systole && ln -sf ${configuration} /etc/systole/systole.yaml`;
    return [...mounts, link, withConsoleUser].join(' && ');
  }

  /** Runs at every boot, also after fencing. */
  async #wire(machine: Machine): Promise<void> {
    const { name } = machine;
    const variables = ['PATH', 'HOME', 'XDG_CONFIG_HOME', 'XDG_STATE_HOME'].map((key) => `${key}=${process.env[key]}`);
    const shell = machine.argv('env', '-u', 'SYSTOLE_CONFIG', ...variables, 'systole').map((word) => sh`${word}`);
    // The script names a process ID, which the kernel may reuse.
    await writeFile(this.#shellScript(name), `#!/bin/sh\nexec ${shell.join(' ')} "$@"\n`, { mode: 0o700 });
    void machine.off.then(() => rmSync(this.#shellScript(name), { force: true }));
    if (this.options.hasConsole !== true) return;
    this.#connect(machine, this.#loopback.addressOf(name), consolePort);
    const awaitingSettings = sh`until [ -e ${join(consoleDirectory, consoleFiles.settings)} ]; do sleep 0.2; done;`;
    machine.start(
      ['sh', '-c', `${awaitingSettings} exec "$@"`, 'sh', ...this.#unprivileged, 'systole-console'],
      (line) => {
        if (!line.includes('listening on')) this.options.onProgress(`${name}: ${line}`);
      },
    );
  }

  async #listen(machine: string, host: string, port: number): Promise<void> {
    this.#forwarders.push(await forward({ host, port }, { path: this.#socketOf(machine) }));
  }

  #connect(machine: Machine, host: string, port: number): void {
    const program = [process.execPath, join(import.meta.dirname, 'forward.ts')];
    machine.start([...program, this.#socketOf(machine.name), host, String(port)], this.options.onProgress);
  }

  #socketOf(machine: string): string {
    return join(this.#directory, `${machine}.sock`);
  }

  #shellScript(node: string): string {
    return join(this.#directory, node, 'systole');
  }

  async close(): Promise<void> {
    for (const server of this.#forwarders) server.close();
    // A lab that has failed to open has closed itself.
    const [opening] = await Promise.allSettled([this.#opening]);
    if (opening.status === 'fulfilled') await opening.value?.close();
    this.#loopback.close();
    await rm(this.#directory, { recursive: true, force: true });
  }

  get poweredOn(): readonly string[] {
    return nodes.filter((node) => this.#lab.machine(node).isOn);
  }

  get serviceAddress(): string {
    return this.#loopback.serviceAddress;
  }

  powerOn(node: string): Promise<void> {
    return this.#lab.power.turn('on', node);
  }

  powerOff(node: string): Promise<void> {
    return this.#lab.power.turn('off', node);
  }

  isolate(node: string): Promise<void> {
    return this.#lab.network.isolate(node);
  }

  reconnect(): Promise<void> {
    return this.#lab.network.unblock();
  }

  agentDirectory(node: string): string {
    return `/proc/${this.#lab.machine(node).pid}/root${agentDirectory}`;
  }

  shellCommand(node: string): string {
    return sh`${this.#shellScript(node)}`;
  }

  protected file(name: string, content: string): Promise<string> {
    return this.#lab.file(name, content);
  }

  protected status(node: string): Promise<NodeStatus | undefined> {
    return this.#lab.status(node);
  }

  protected on(node: string, argv: readonly string[]): Invocation {
    return { argv: this.#lab.machine(node).argv(...argv), environment: process.env };
  }
}
