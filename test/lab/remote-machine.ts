/** A remote node of a lab cluster: a machine that runs the executor as its init system would. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type RemoteKey, routes } from '@systole/api';
import { root } from '../support/repository.ts';
import type { Lab } from './cluster.ts';
import type { Background } from './command.ts';
import { labPrograms } from './programs.ts';

/** Writes the remote node's configuration file and the key that `n1` issues, and returns the file's path. */
export async function writeRemoteFile(lab: Lab, node: string, settings: object): Promise<string> {
  const folder = join(lab.folder, node);
  await mkdir(folder, { recursive: true });
  const { lines } = await lab.ask<RemoteKey>('n1', 'GET', `${routes.getRemoteKey.path}?node=${node}`);
  await writeFile(join(folder, 'remote-key'), `${lines.join('\n')}\n`, { mode: 0o600 });
  return lab.file(join(node, 'remote.yaml'), JSON.stringify({ cluster: 'lab', node, state: 'state', ...settings }));
}

export class RemoteMachine {
  readonly name: string;
  /** The output of the node's executors. */
  readonly words: string[] = [];
  readonly #lab: Lab;
  readonly #command: readonly string[];
  #executor: Background | undefined;

  private constructor(lab: Lab, name: string, command: readonly string[]) {
    this.name = name;
    this.#lab = lab;
    this.#command = command;
  }

  /**
   * Adds a machine to the power switch, and waits until its executor listens. After this, restart members with
   * `restartDaemon`.
   */
  static async add(lab: Lab, name: string, programs = labPrograms()): Promise<RemoteMachine> {
    await lab.addMachine(name);
    const file = await writeRemoteFile(lab, name, { agents: [join(root, 'test', 'netns', 'agents')] });
    const remote = new RemoteMachine(lab, name, [join(programs, 'systole-remote'), '--config', file]);
    await remote.start();
    return remote;
  }

  /** The connection resource, as a configuration statement. */
  get connection(): string {
    return `primitive ${this.name} ocf:pacemaker:remote params server=${this.#lab.address(this.name)} op monitor interval=10s`;
  }

  async start(): Promise<void> {
    const since = this.words.length;
    this.#executor = this.#lab.machine(this.name).start(this.#command, (line) => void this.words.push(line));
    const isReady = (): boolean => this.words.slice(since).some((line) => line.includes('remote.ready'));
    await this.#lab.until(`${this.name} listens`, isReady, 60_000, 20);
  }

  /** Kills only the executor. */
  async kill(): Promise<void> {
    const { pid } = JSON.parse(this.words.findLast((line) => line.includes('remote.ready')) ?? '') as { pid: number };
    await this.#lab.machine(this.name).run('kill', '-KILL', String(pid));
    await this.#executor?.ended;
  }
}
