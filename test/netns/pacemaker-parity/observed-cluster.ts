/** A lab cluster under either manager, observed only from outside: through its agents, its machines and its power switch. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Lab } from '../../lab/cluster.ts';
import { run, until } from '../../lab/command.ts';
import type { Manager } from '../../lab/managers.ts';
import { preparePacemaker } from '../../lab/pacemaker.ts';
import { root } from '../../support/repository.ts';

export type Variables = Readonly<Record<string, string>>;

/** One call of a resource, fence or alert agent. */
export interface Call {
  /** Unix time in milliseconds. */
  readonly time: number;
  readonly node: string;
  /** `AGENT ACTION NODE`, such as `app start n1`. */
  readonly name: string;
  readonly input: Variables;
  readonly environment: Variables;
}

const variablesOf = (lines: readonly string[]): Variables =>
  Object.fromEntries(lines.filter(Boolean).map((line) => line.split(/=(.*)/su, 2) as [string, string]));

/** Alert agents may run as an unprivileged user, so everybody can write to the directories for calls. */
const shareAgents = `cd "$0"; chmod 755 .; mkdir -m 777 incoming calls hooks; mkdir -p ocf/parity
cp ${join(import.meta.dirname, 'agents')}/* ${join(root, 'packages', 'ra', 'helpers', 'socket-ask')} .
mv service ocf/parity/`;

const installAgents = `ln -s "$0" /run/parity; mkdir /run/services
mount -t overlay -o "lowerdir=$0/ocf:/usr/lib/ocf/resource.d" overlay /usr/lib/ocf/resource.d
for name in switch ipmilan kdump; do install "$0/fence_switch" /usr/sbin/fence_$name; done`;

const waitTimeoutMs = 60_000;

export class ObservedCluster implements AsyncDisposable {
  readonly lab: Lab;
  readonly #manager: Manager;

  private constructor(lab: Lab, manager: Manager) {
    this.lab = lab;
    this.#manager = manager;
  }

  static async open(manager: Manager, nodeCount: number): Promise<ObservedCluster> {
    const lab = await Lab.open({
      nodes: Array.from({ length: nodeCount }, (_, index) => `n${index + 1}`),
      prepare: preparePacemaker(),
      quorum: { two_node: nodeCount === 2 },
      // Corosync's default token timeout.
      timing: { profile: 'wan', heartbeat: 400, suspect: 3000 },
    });
    return new ObservedCluster(lab, manager);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.lab.close();
  }

  async start(configuration: string, hooks: Variables): Promise<void> {
    await run(['sh', '-ec', shareAgents, this.lab.folder]);
    for (const machine of this.lab.machines.values()) await machine.run('sh', '-ec', installAgents, this.lab.folder);
    for (const [call, script] of Object.entries(hooks)) this.hook(call, script);
    await this.#manager.start(this.lab);
    await this.#manager.load(this.lab, configuration);
  }

  stopNodes(...nodes: readonly string[]): Promise<void> {
    return this.#manager.stopNodes(this.lab, nodes);
  }

  startNode(node: string): Promise<void> {
    return this.#manager.startNode(this.lab, node);
  }

  /** Runs shell commands on a node, with the manager's tools on the PATH. */
  async shell(node: string, script: string): Promise<string> {
    return (await this.lab.machine(node).run('sh', '-ec', `PATH=${this.#manager.tools}:$PATH; ${script}`)).trim();
  }

  /** Makes an agent run shell commands at the start of `AGENT ACTION` or `AGENT ACTION NODE`. */
  hook(call: string, script: string): void {
    writeFileSync(join(this.lab.folder, 'hooks', call), script);
  }

  /** The calls so far whose names start with this regular expression, oldest first. */
  calls(pattern: string): readonly Call[] {
    const directory = join(this.lab.folder, 'calls');
    const wanted = new RegExp(`^(?:${pattern})\\b`, 'u');
    return readdirSync(directory)
      .toSorted()
      .flatMap((file) => {
        const [time, node = '', agent, action] = file.split(',');
        const name = `${agent} ${action} ${node}`;
        if (!wanted.test(name)) return [];
        const [input = '', ...environment] = readFileSync(join(directory, file), 'utf8').split('\0');
        return [
          {
            time: Number(time),
            node,
            name,
            input: variablesOf(input.split('\n')),
            environment: variablesOf(environment),
          },
        ];
      });
  }

  names(pattern: string): readonly string[] {
    return this.calls(pattern).map(({ name }) => name);
  }

  /** Waits for the `count`th matching call. */
  called(pattern: string, count = 1): Promise<Call> {
    return this.until(`call ${count} of ${pattern}`, () => this.calls(pattern)[count - 1]);
  }

  /** Waits for `count` further matching calls. Monitors serve as the clock for showing that something does not happen. */
  calledAgain(pattern: string, count: number): Promise<Call> {
    return this.called(pattern, this.calls(pattern).length + count);
  }

  async until<T>(what: string, condition: () => Promise<T | undefined | false> | T | undefined | false): Promise<T> {
    try {
      return await until(what, condition, waitTimeoutMs, 250);
    } catch (error) {
      const calls = this.names(String.raw`\S+ (?!monitor|probe)`).join(', ');
      const log = this.lab.log.slice(-15).map(({ node, msg }) => `\n${node}: ${msg}`);
      throw new Error(`${this.#manager.name}: ${String(error)}\ncalls: ${calls}${log.join('')}`, { cause: error });
    }
  }

  /** The services on the machines, such as `app n1` or `db n2 promoted`. */
  running(): readonly string[] {
    const machines = [...this.lab.machines.values()].filter(({ isOn }) => isOn);
    return machines
      .flatMap(({ name, pid }) => {
        const directory = `/proc/${pid}/root/run/services`;
        return readdirSync(directory).map((service) =>
          existsSync(`${directory}/${service}/promoted`) ? `${service} ${name} promoted` : `${service} ${name}`,
        );
      })
      .toSorted();
  }

  /** The machines that a fence agent has powered off. */
  fenced(): readonly string[] {
    return [
      ...new Set(this.lab.power.log.filter(({ command }) => command === 'off').map(({ node }) => node)),
    ].toSorted();
  }
}
