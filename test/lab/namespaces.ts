/**
 * Machines made of namespaces. Each has its own network, process table, mounts and host name, so several of them behave
 * like separate hosts on one kernel. Killing a machine's init process is equivalent to cutting its power.
 */
import { type Background, run, start, tryRun, type Finished, type RunOptions, until } from './command.ts';
import { childrenOf, sendSignal } from './processes.ts';

/** The machine's init process. It creates the private mounts, reports that it is ready, and then only reaps orphans. */
const init = (prepare: string, hasOwnRoot: boolean): string =>
  // The machine gets its own /sys for its interfaces. A node that resets itself must not reset the host.
  `[ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null /proc/sysrq-trigger; ` +
  // Shared memory must disappear when the machine loses power.
  (hasOwnRoot ? '' : `[ ! -d /dev/shm ] || mount -t tmpfs -o mode=1777 tmpfs /dev/shm; `) +
  `mount -t sysfs sysfs /sys && mount -t tmpfs -o mode=755 tmpfs /run && mkdir -p /run/lock /run/resource-agents && ${prepare} echo ready; ` +
  'exec 0</dev/null; while :; do sleep 100000 & wait; done';

export const apiSocketPath = '/run/systole/systole.sock';

/** The part of a network that a machine needs to connect to it. */
export interface Cabling {
  cable(name: string, pid: number): Promise<void>;
}

export class Machine {
  readonly name: string;
  readonly #prepare: string;
  readonly #hasOwnRoot: boolean;
  #init: Background | undefined;
  #pid = 0;

  /**
   * `prepare` holds shell commands that run before the machine counts as booted, ending in `&&` or `;`. With
   * `hasOwnRoot`, they must provide a complete root file system.
   */
  constructor(name: string, prepare = '', hasOwnRoot = false) {
    this.name = name;
    this.#prepare = prepare;
    this.#hasOwnRoot = hasOwnRoot;
  }

  get isOn(): boolean {
    return this.#init !== undefined;
  }

  /** The processes that were started in this machine from outside. */
  readonly #entered = new Set<Background>();

  /** The PID of the machine's init process in the host's namespace. */
  get pid(): number {
    if (this.#init === undefined) throw new Error(`${this.name} is off`);
    return this.#pid;
  }

  /** The path at which the host reaches the API socket of the machine's daemon. */
  get apiSocket(): string {
    return `/proc/${this.pid}/root${apiSocketPath}`;
  }

  /** Resolves when the machine loses power. */
  get off(): Promise<unknown> {
    return this.#init?.ended ?? Promise.resolve();
  }

  async boot(): Promise<void> {
    const said: string[] = [];
    const flags = ['--net', '--mount', '--pid', '--uts', '--ipc', '--fork', '--kill-child', '--mount-proc'];
    const machine = start(
      ['unshare', ...flags, 'sh', '-c', `hostname ${this.name} && ${init(this.#prepare, this.#hasOwnRoot)}`],
      (line) => void said.push(line),
    );
    let hasEnded = false;
    void machine.ended.then(() => (hasEnded = true));
    await until(
      `${this.name} boots (output: ${said.join(' / ')})`,
      () => said.includes('ready') || hasEnded,
      60_000, // booting takes seconds on a busy host
      5,
    );
    if (!said.includes('ready')) throw new Error(`${this.name} did not boot: ${said.join('\n')}`);
    const [first] = childrenOf(machine.process.pid);
    if (first === undefined) throw new Error(`${this.name} exited right after booting`);
    this.#pid = first;
    this.#init = machine;
    void machine.ended.then(() => {
      if (this.#init === machine) this.#init = undefined;
    });
    await this.run('ip', 'link', 'set', 'lo', 'up');
  }

  /** Cuts the machine's power. */
  async powerOff(): Promise<void> {
    const machine = this.#init;
    if (machine === undefined) return;
    this.#init = undefined;
    sendSignal(this.#pid, 'SIGKILL');
    // nsenter stops itself when its child is stopped. It would then never reap the child, and the namespace could not
    // terminate.
    for (const { process: entered } of this.#entered) {
      if (entered.exitCode !== null || entered.signalCode !== null) continue; // its PID may have been reused
      // Resuming nsenter also resumes its child, which the namespace's termination may not have killed yet.
      for (const child of childrenOf(entered.pid)) sendSignal(child, 'SIGKILL');
      entered.kill('SIGCONT');
    }
    await machine.ended;
  }

  /** Connects the machine to a network. This must be repeated after each boot. */
  plugIn(network: Cabling): Promise<void> {
    return network.cable(this.name, this.pid);
  }

  argv(...command: readonly string[]): readonly string[] {
    const folder = this.#hasOwnRoot ? [] : ['--wd=/']; // `--wd` would refer to the host's root
    return ['nsenter', '-t', String(this.pid), '-n', '-m', '-u', '-i', '-p', ...folder, '--', ...command];
  }

  /** @throws Error if the command fails. */
  run(...command: readonly string[]): Promise<string> {
    return run(this.argv(...command));
  }

  tryRun(command: readonly string[], options: RunOptions = {}): Promise<Finished> {
    return tryRun(this.argv(...command), options);
  }

  start(
    command: readonly string[],
    onLine: (line: string, stream: 'stdout' | 'stderr') => void,
    environment?: NodeJS.ProcessEnv,
  ): Background {
    const background = start(this.argv(...command), onLine, environment);
    this.#entered.add(background);
    void background.ended.finally(() => this.#entered.delete(background));
    return background;
  }

  /** Like `start`, but passes on only the standard output, and kills the program when the result is disposed. */
  startScoped(command: readonly string[], onLine: (line: string) => void): AsyncDisposable {
    const { process: entered, ended } = this.start(command, (line, stream) => {
      if (stream === 'stdout') onLine(line);
    });
    return {
      [Symbol.asyncDispose]: async () => {
        if (entered.exitCode !== null || entered.signalCode !== null) return; // its PID may have been reused
        for (const child of childrenOf(entered.pid)) sendSignal(child, 'SIGKILL');
        await ended;
      },
    };
  }
}
