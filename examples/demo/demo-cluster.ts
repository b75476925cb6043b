/** What the sandbox needs from its three nodes, whether they share the loopback interface or are machines made of namespaces. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import type { LogLine, NodeStatus } from '../../test/lab/cluster.ts';
import { run, until } from '../../test/lab/command.ts';

export const nodes = ['n1', 'n2', 'n3'] as const;

export const [consolePort, shopPort] = [15_417, 15_480];

const timeoutMs = 120_000;

export interface ClusterOptions {
  /** The directory of the executables. */
  readonly programs: string;
  readonly onProgress: (text: string) => void;
  readonly onLog: (line: LogLine) => void;
  readonly hasConsole?: boolean;
}

/** A program, and its environment. */
export interface Invocation {
  readonly argv: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

export abstract class DemoCluster {
  /** The floating IP addresses of the web server and of the database. Absent if the nodes cannot have any. */
  declare readonly floating?: { readonly web: string; readonly database: string };
  protected readonly options: ClusterOptions;

  protected constructor(options: ClusterOptions) {
    this.options = options;
  }

  abstract get poweredOn(): readonly string[];
  /** The loopback address at which this host reaches the web server. */
  abstract get serviceAddress(): string;
  abstract close(): Promise<void>;
  abstract powerOn(node: string): Promise<void>;
  abstract powerOff(node: string): Promise<void>;
  abstract isolate(node: string): Promise<void>;
  abstract reconnect(): Promise<void>;
  /** Where the agents of a node keep their state. It is erased when the node loses power. */
  abstract agentDirectory(node: string): string;
  /** The shell that belongs to these daemons, for another terminal. */
  abstract shellCommand(node: string): string;
  /** Powers all nodes on, and returns the socket of their power switch. */
  protected abstract boot(): Promise<string>;
  /** Writes a file that every node can read, and returns its path. */
  protected abstract file(name: string, content: string): Promise<string>;
  protected abstract status(node: string): Promise<NodeStatus | undefined>;
  /** How to run a program on a node, where `systole` finds that node's daemon. */
  protected abstract on(node: string, argv: readonly string[]): Invocation;

  /** Starts all nodes, and loads `configuration` together with a fence device. */
  async start(configuration: string): Promise<void> {
    const powerSocket = await this.boot();
    this.options.onProgress('waiting for the daemons to form a cluster');
    await this.waitFor(
      'all nodes are online',
      'n1',
      (status) => status.nodes.filter(({ state }) => state === 'online').length === nodes.length,
    );
    this.options.onProgress('loading the configuration');
    const device = `primitive power stonith:fence_netns params socket=${powerSocket} op monitor interval=60s`;
    const file = await this.file('demo.crm', `${device}\nproperty fencing-enabled=true\n${configuration}`);
    await this.systole('n1', 'configure', 'load', 'update', file);
    this.options.onProgress('waiting for the services to start');
  }

  /** Runs the shell against a node. @throws Error if the command fails. */
  systole(node: string, ...words: readonly string[]): Promise<string> {
    const { argv, environment } = this.on(node, ['systole', ...words]);
    return run(argv, { environment, timeoutMs: 2 * timeoutMs });
  }

  /** Runs the shell against a node, on this terminal. `words` is interpreted by `sh`, so quotes and pipes work. */
  async interactive(node: string, words: string): Promise<void> {
    const { argv, environment: env } = this.on(node, ['sh', '-c', `systole ${words}`]);
    const [program = '', ...rest] = argv;
    const input = process.stdin.isTTY ? 'inherit' : 'ignore';
    await once(spawn(program, rest, { stdio: [input, 'inherit', 'inherit'], env }), 'exit');
  }

  /** Polls the status on `node` until `select` returns a value. */
  waitFor<T>(what: string, node: string, select: (status: NodeStatus) => T | undefined | false): Promise<T> {
    const poll = async (): Promise<T | undefined | false> => {
      const status = await this.status(node);
      return status && select(status);
    };
    return until(what, poll, timeoutMs, 200);
  }

  /** Waits until the cluster is idle and a resource runs on a node other than `except`, and returns that node. */
  nodeOf(resource: string, except?: string): Promise<string> {
    return this.waitFor(`${resource} is running`, this.poweredOn[0] ?? 'n1', ({ resources, transition }) => {
      const [node] = resources.find(({ id, role }) => id === resource && role === 'Started')?.nodes ?? [];
      return transition.state === 'idle' && node !== except && node;
    });
  }
}

/** The nodes find the programs of the checkout, and never this host's `systemctl`. The shell keeps its history in `home`. */
export const environmentOf = ({ programs }: ClusterOptions, home: string): NodeJS.ProcessEnv => ({
  ...process.env,
  PATH: [join(import.meta.dirname, 'bin'), programs, dirname(process.execPath), process.env['PATH']].join(':'),
  HOME: home,
  XDG_CONFIG_HOME: home,
  XDG_STATE_HOME: home,
});
