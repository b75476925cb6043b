/** `npm run sandbox`: keeps a cluster running, with its console and a prompt for commands and faults. */
import { spawnSync } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { styleText } from 'node:util';
import type { ConsoleLink } from '@systole/api';
import { sh } from '@systole/kernel';
import { until } from '../../test/lab/command.ts';
import { type ClusterOptions, type DemoCluster, nodes, shopPort } from './demo-cluster.ts';
import { Narrator } from './narrator.ts';
import { choosePrograms } from './programs.ts';

const defaults = `rsc_defaults resource-stickiness=100 self-healing=true
property fencing-action=off
`;

const help = `Type any systole command, such as "systole status" or "systole service move web n1", or one of these:
    off NODE     cut the power of n1, n2 or n3
    on NODE      power a node on, also after it was fenced
    split NODE   disconnect a node from the network
    heal         reconnect all nodes
    break        put a mistake into the web server's configuration on its current node
    fix          correct that mistake
    use NODE     run systole commands on another node
    link         print a sign-in link for the console
    quit         stop the cluster and delete it`;

export async function runSandbox(
  create: (options: ClusterOptions) => Promise<DemoCluster>,
  hasConsole: boolean,
): Promise<number> {
  const narrator = new Narrator();
  narrator.heading('Starting three nodes, a database and a web server');
  const cluster = await create({
    programs: choosePrograms(narrator),
    onProgress: (text) => narrator.print(text),
    hasConsole,
    onLog: (line) => (line['level'] !== 'info' || line.event === 'node.joined') && narrator.logLine(line),
  });
  const sandbox = new Sandbox(cluster, narrator, hasConsole);
  const interrupted = Promise.withResolvers<void>();
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => interrupted.resolve());
  process.on('SIGINT', () => sandbox.isShellRunning || interrupted.resolve());
  try {
    await Promise.race([interrupted.promise, sandbox.run()]);
    return 0;
  } catch (error) {
    process.stderr.write(`The sandbox failed: ${(error as Error).message}\n`);
    return 1;
  } finally {
    await cluster.close();
  }
}

class Sandbox {
  /** While a `systole` command runs, Ctrl-C interrupts only that command. */
  isShellRunning = false;
  readonly #cluster: DemoCluster;
  readonly #narrator: Narrator;
  readonly #hasConsole: boolean;
  #chosen: string = nodes[0];

  constructor(cluster: DemoCluster, narrator: Narrator, hasConsole: boolean) {
    this.#cluster = cluster;
    this.#narrator = narrator;
    this.#hasConsole = hasConsole;
  }

  async run(): Promise<void> {
    const database = await this.#addDatabase();
    const url = await this.#addShop(database);
    await this.#printLink();
    this.#narrator.print(`The service "web" responds at ${url}, on whichever node it runs.`);
    if (this.#cluster.floating !== undefined)
      this.#narrator.print(
        'The nodes run as root. Each has its own network, /etc, /var/lib and /var/log, and shares all other files with this host.',
      );
    this.#narrator.print(`In another terminal: ${this.#cluster.shellCommand('n1')} status\n`);
    this.#narrator.print(help);
    for await (const line of process.stdin.isTTY ? this.#typedLines() : createInterface({ input: process.stdin })) {
      if (['quit', 'exit'].includes(line.trim())) return;
      this.#narrator.resetClock();
      await this.#execute(line.trim()).catch((error: Error) => this.#narrator.print(error.message));
    }
    // Without a terminal, the cluster keeps running until a signal arrives.
    await new Promise(() => undefined);
  }

  /** Starts the cluster with Redis, and returns its address. Without that or a floating IP address, the database is simulated. */
  async #addDatabase(): Promise<string | undefined> {
    const cluster = this.#cluster;
    const address = spawnSync('redis-server', ['--version']).status === 0 ? cluster.floating?.database : undefined;
    if (address === undefined) {
      this.#narrator.print('the database is simulated; as root, and with redis-server installed, it is real');
      await cluster.start(defaults + (await readFile(join(import.meta.dirname, 'shop.crm'), 'utf8')));
      await cluster.nodeOf('db-ip');
    } else {
      await cluster.start(defaults);
      await cluster.systole('n1', 'service', 'add', 'database', '--database', 'redis', '--ip', address);
    }
    return address;
  }

  async #addShop(database: string | undefined): Promise<string> {
    const { serviceAddress, floating } = this.#cluster;
    const host = floating?.web ?? serviceAddress;
    const program = sh`${process.execPath} ${join(import.meta.dirname, 'shop.ts')} ${host} ${String(shopPort)}`;
    const command = database === undefined ? program : `${program} ${database}`;
    const options = ['--command', command, '--check', `http://${host}:${shopPort}/health`, '--no-data'];
    const address = floating === undefined ? [] : ['--ip', host];
    await this.#cluster.systole('n1', 'service', 'add', 'web', ...options, ...address, '--needs', 'database');
    return `http://${serviceAddress}:${shopPort}/`;
  }

  /** Releases the terminal after each line, so that a command can ask questions or open an editor. */
  async *#typedLines(): AsyncGenerator<string> {
    const history: string[] = [];
    for (;;) {
      const terminal = createInterface({ input: process.stdin, output: process.stdout, history });
      this.#narrator.terminal = terminal;
      const line = await new Promise<string>((resolve) => {
        terminal.once('close', () => resolve('quit')).question(`sandbox ${this.#node}> `, resolve);
      });
      this.#narrator.terminal = undefined;
      terminal.close();
      yield line;
    }
  }

  /** The node on which commands run: the chosen one, unless it is off. */
  get #node(): string {
    const { poweredOn } = this.#cluster;
    return poweredOn.includes(this.#chosen) ? this.#chosen : (poweredOn[0] ?? this.#chosen);
  }

  async #execute(line: string): Promise<unknown> {
    const cluster = this.#cluster;
    const [command = '', argument] = line.split(/\s+/u);
    const mistakeOn = (name: string): string => join(cluster.agentDirectory(name), 'webserver.broken');
    const node = (): string => {
      const named = nodes.find((name) => name === argument);
      if (named === undefined) throw new Error(`usage: ${command} ${nodes.join('|')}`);
      return named;
    };
    switch (command) {
      case '':
        return undefined;
      case 'help':
        return argument === undefined ? this.#narrator.print(help) : this.#shell(line);
      case 'off':
      case 'kill':
        return cluster.powerOff(node());
      case 'on':
        await cluster.powerOn(node());
        return this.#narrator.print(`${node()} is booting`);
      case 'split':
        return cluster.isolate(node());
      case 'heal':
        return cluster.reconnect();
      case 'break':
        return writeFile(mistakeOn(await cluster.nodeOf('web-server')), '');
      case 'fix':
        return Promise.all(cluster.poweredOn.map((name) => rm(mistakeOn(name), { force: true })));
      case 'use':
        return (this.#chosen = node());
      case 'link':
        return this.#printLink();
      default:
        return this.#shell(line.replace(/^(?:systole|crm)(?:\s|$)/u, ''));
    }
  }

  async #shell(words: string): Promise<void> {
    if (this.#cluster.poweredOn.length === 0) throw new Error('all nodes are off; try "on n1"');
    this.isShellRunning = true;
    await this.#cluster.interactive(this.#node, words).finally(() => (this.isShellRunning = false));
  }

  async #printLink(): Promise<void> {
    if (!this.#hasConsole)
      return this.#narrator.print('The console refuses to run as root. To try it, start the sandbox as another user.');
    const listening = async (): Promise<string | false> => {
      const { url, isUp } = JSON.parse(
        await this.#cluster.systole(this.#node, 'console', 'link', '--json'),
      ) as ConsoleLink;
      return isUp && url;
    };
    const url = await until('the console is listening', listening, 30_000, 500);
    this.#narrator.heading('Sign in to the console (the link is single-use and expires in ten minutes)');
    this.#narrator.print(styleText('cyan', url));
    this.#narrator.print('The browser warns about the certificate, which the cluster has issued itself.\n');
  }
}
