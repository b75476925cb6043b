/**
 * A machine with its own kernel (User-Mode Linux), for features that the host's kernel lacks, such as IPVS. It joins a
 * lab alongside namespace machines, and its power is cut in the same way. Unless it boots from an image, it sees the host's
 * files, and its writes stay in memory, except in its own directory, which survives a power cut.
 *
 * Commands reach it over a private link that is not part of the lab's networks, where each connection to a port runs
 * one command.
 */
import { once } from 'node:events';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import { type Background, type Finished, run, start, tryRun, type RunOptions, until } from './command.ts';
import { apiSocketPath, Machine } from './namespaces.ts';
import type { Network } from './network.ts';

export interface KernelMachineOptions {
  /** The networks that the machine is connected to, in the order of its interface names. */
  readonly networks: readonly Network[];
  /** A directory that persists across boots, and the only place where the machine can share files with others. */
  readonly folder: string;
  /** A number that is unique within the lab, starting at 1. */
  readonly number: number;
  /** The paths of Unix sockets on the host that are forwarded into the machine. */
  readonly sockets?: readonly string[];
  /** Makes the daemon's API socket reachable from the host. */
  readonly forwardsApi?: boolean;
  readonly memory?: string;
  /** A file that becomes the machine's /dev/ubda. Several machines can share it. */
  readonly disk?: string;
  /** A root disk from `kernel-image`, which the machine boots with systemd. `disk` is then /dev/ubdb, and also /dev/sdb. */
  readonly image?: string;
  /** A directory of the host that is mounted at the same path. */
  readonly shared?: string;
  /** Called when the machine has shut down in order to reboot. */
  readonly rebooted?: () => void;
}

/**
 * A command prefix that raises a machine's scheduling priority. Without it, a guest kernel stalls for seconds on a busy
 * host, and its peers correctly declare it dead. With autogroup scheduling, the session's priority counts instead of
 * the process's.
 */
export const ahead: readonly string[] = [
  'setsid',
  'sh',
  '-c',
  '[ ! -w /proc/self/autogroup ] || echo -15 >/proc/self/autogroup; exec nice -n -15 "$@"',
  'ahead',
];

/** Each system call in a guest switches between two host processes, which is cheapest on one CPU and without preemption. */
const onOneCpu = (number: number): readonly string[] =>
  `chrt --batch 0 taskset --cpu-list ${number % availableParallelism()}`.split(' ');

const [shellPort, apiPort] = [2, 3];
/** The first of the TCP ports that forward Unix sockets, one port per socket. */
const firstSocketPort = 100;

/** Kills the init process of the guest's PID namespace, which takes all of the guest's processes with it. */
const killGuest = ({ process: { pid = 0 } }: Background): Promise<Finished> =>
  tryRun(['pkill', '-KILL', '-P', String(pid)]);

export class KernelMachine extends Machine {
  readonly #options: KernelMachineOptions;
  #power: Background | undefined;
  #isAhead = false;
  #relays: readonly Background[] = [];
  readonly #started = new Set<Background>();
  /** Aborted when the machine loses power, because its connections then stay open without a response. */
  #connections = new AbortController();

  constructor(name: string, options: KernelMachineOptions) {
    super(name);
    this.#options = options;
  }

  override get isOn(): boolean {
    return this.#power !== undefined;
  }

  /** The kernel's output closes after its exit, and only then can the machine be powered on again. */
  override get off(): Promise<unknown> {
    return this.#power === undefined ? Promise.resolve() : once(this.#power.process, 'close');
  }

  override get pid(): number {
    throw new Error(`${this.name} has its own kernel, so its processes are not visible from the host`);
  }

  /** The file on the host that holds its second disk. */
  get disk(): string | undefined {
    return this.#options.disk;
  }

  override get apiSocket(): string {
    return this.#options.forwardsApi === true ? join(this.#options.folder, 'api.sock') : super.apiSocket;
  }

  /** The addresses of the command link: the host's end and the machine's end. */
  get #ends(): readonly [string, string] {
    return [`10.78.${this.#options.number}.1`, `10.78.${this.#options.number}.2`];
  }

  #atSwitch(...command: readonly string[]): readonly string[] {
    return ['nsenter', '-t', String(this.#options.networks[0]?.switch.pid), '-n', '--', ...command];
  }

  override async boot(): Promise<void> {
    const { folder, networks, memory = '384M', sockets = [], number, disk, image } = this.#options;
    const [ours, own] = this.#ends;
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'command'), this.#firstProgram());
    const cable = `c-${this.name}`;
    if ((await tryRun(this.#atSwitch('ip', 'link', 'show', cable))).code !== 0) {
      await run(this.#atSwitch('ip', 'tuntap', 'add', cable, 'mode', 'tap'));
      await run(this.#atSwitch('ip', 'address', 'add', `${ours}/30`, 'dev', cable));
      await run(this.#atSwitch('ip', 'link', 'set', cable, 'up'));
    }
    const cards = [`vec0:transport=tap,ifname=${cable},depth=64`];
    for (const [index, network] of networks.entries()) {
      const port = await network.socket(this.name);
      cards.push(`vec${index + 1}:transport=tap,ifname=${port},mac=${network.mac(this.name)},depth=64`);
    }
    const relays = sockets.map((path, index) => [
      `TCP-LISTEN:${firstSocketPort + index},bind=${ours},reuseaddr,fork`,
      `UNIX:${path}`,
    ]);
    if (this.#options.forwardsApi === true)
      relays.push([
        '-T',
        '60',
        `UNIX-LISTEN:${this.apiSocket},unlink-early,fork`,
        `TCP:${own}:${apiPort},connect-timeout=2`,
      ]);
    this.#relays = relays.map((ends) => start(this.#atSwitch('socat', ...ends), () => undefined));
    const lab = join(root, 'test', 'lab', 'guest');
    // A full boot keeps a CPU busy for too long to run it ahead of the host's other processes.
    const priority = image === undefined ? [...ahead, 'chrt', '-r', '1'] : ['setsid', ...onOneCpu(number)];
    const isolated = [...priority, 'unshare', '--pid', '--fork', '--kill-child=KILL', '--mount-proc'];
    const kernel = [
      `${lab}/kernel`,
      'noreboot',
      `mem=${memory}`,
      `umid=${this.name}-${number}`,
      `uml_dir=${folder}/uml`,
    ];
    if (disk !== undefined) kernel.push(`ubd${image === undefined ? 0 : 1}cs=${disk}`);
    const files =
      image === undefined
        ? ['root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'ro', `init=${lab}/init`]
        : [`ubd0=${image}`, 'root=/dev/ubda', 'rootfstype=ext4', 'rw', `systemd.hostname=${this.name}`];
    const console = ['con=null', 'con0=null,fd:1', 'quiet', 'loglevel=3', `GUEST_SHARED=${folder}`];
    const said: string[] = [];
    const power: Background = start(
      this.#atSwitch(...isolated, ...kernel, ...files, ...console, ...cards),
      (line) => {
        said.push(line);
        // User-Mode Linux sometimes hangs in its emergency restart, where a real machine would reset.
        if (line.includes('softdog: Initiating system reboot')) void killGuest(power);
      },
      { ...process.env, TMPDIR: '/dev/shm' },
    );
    this.#power = power;
    this.#connections = new AbortController();
    power.process.once('close', () => {
      if (this.#power !== power) return;
      this.#power = undefined;
      this.#disconnect();
      if (said.some((line) => line.includes('reboot: Restarting system'))) this.#options.rebooted?.();
    });
    await until(
      `${this.name} boots`,
      async () => {
        if (!this.isOn || said.some((line) => line.includes('Kernel panic')))
          throw new Error(`${this.name} did not boot: ${said.join('\n')}`);
        if (this.#isAhead) await this.raisePriority();
        return (await this.tryRun(['true'], { timeoutMs: 2000 })).code === 0;
      },
      image === undefined ? 60_000 : 180_000,
      100,
    );
  }

  /** The machine's boot script, which names its interfaces and listens for commands. */
  #firstProgram(): string {
    const { networks, sockets = [], disk, image, shared, forwardsApi = false } = this.#options;
    const [ours, own] = this.#ends;
    return [
      `hostname ${this.name}`,
      'modprobe ipv6',
      'mkdir -p /run/resource-agents /run/lock',
      // Machines that share a disk also use DLM, whose device nodes are created by udev.
      ...(disk === undefined || image !== undefined ? [] : ['/lib/systemd/systemd-udevd --daemon']),
      ...(shared === undefined ? [] : [`mkdir -p ${shared}`, `mount -t hostfs -o ${shared} hostfs ${shared}`]),
      `ip address add ${own}/30 dev vec0`,
      'ip link set vec0 up',
      ...networks.map((network, index) => `ip link set vec${index + 1} name ${network.nic}`),
      ...sockets.map(
        (path, index) =>
          `mkdir -p $(dirname ${path}); rm -f ${path}; socat UNIX-LISTEN:${path},fork TCP:${ours}:${firstSocketPort + index} &`,
      ),
      ...(forwardsApi
        ? [`socat TCP-LISTEN:${apiPort},bind=${own},reuseaddr,fork UNIX:${apiSocketPath} 2>/dev/null &`]
        : []),
      `printf '%s\\n' 'IFS= read -r c; eval "$(echo "$c" | base64 -d)"' >/run/shell`,
      `exec socat -t 1000000 TCP-LISTEN:${shellPort},bind=${own},reuseaddr,fork EXEC:"sh /run/shell"`,
      '',
    ].join('\n');
  }

  override async powerOff(): Promise<void> {
    const power = this.#power;
    if (power === undefined) return;
    this.#power = undefined;
    await killGuest(power);
    await power.ended;
    this.#disconnect();
    await rm(join(this.#options.folder, 'uml'), { recursive: true, force: true });
  }

  /** Suspends or resumes the kernel with its watchdog, as a hypervisor does. Its clock catches up afterwards. */
  async setSuspended(isSuspended: boolean): Promise<void> {
    await run(['pkill', isSuspended ? '-STOP' : '-CONT', '-P', String(this.#power?.process.pid)]);
  }

  /** Lets a machine that has booted from an image run ahead of the host's other processes, also after a reboot. */
  async raisePriority(): Promise<void> {
    this.#isAhead = true;
    // The kernel starts a session of its own.
    const script = 'file=/proc/$(pgrep -P "$0")/autogroup; [ ! -w "$file" ] || echo -15 >"$file"';
    await run(['sh', '-c', script, String(this.#power?.process.pid)]);
  }

  #disconnect(): void {
    this.#connections.abort();
    for (const { process: one } of [...this.#relays, ...this.#started]) one.kill('SIGKILL');
  }

  override async plugIn(): Promise<void> {
    // The interfaces were attached when the machine was created.
  }

  override argv(): readonly string[] {
    throw new Error(`${this.name} has its own kernel, so commands must be sent to it`);
  }

  override async run(...command: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.tryRun(command);
    if (code !== 0) throw new Error(`${command.join(' ')} on ${this.name} exited with ${code}: ${stderr}${stdout}`);
    return stdout;
  }

  /** Standard error is merged into standard output, and the last line carries the exit status. */
  override async tryRun(command: readonly string[], options: RunOptions = {}): Promise<Finished> {
    const input = options.input === undefined ? '</dev/null' : `<<'END-OF-INPUT'\n${options.input}\nEND-OF-INPUT`;
    const exported = Object.entries(options.environment ?? {}).map(
      ([name, value]) => `export ${name}=${quoted(value ?? '')}`,
    );
    const script = `${exported.join('\n')}\n( ${command.map(quoted).join(' ')} ) 2>&1 ${input}\nstatus=$?; echo; echo "ended with $status"\n`;
    const { stdout } = await tryRun(this.#shell(), {
      input: `${Buffer.from(script).toString('base64')}\n`,
      timeoutMs: options.timeoutMs ?? 60_000,
      signal: this.#connections.signal,
    });
    const end = /\n?\nended with (\d+)\n$/u.exec(stdout);
    return end === null
      ? { code: 255, stdout, stderr: `${this.name} was lost` }
      : { code: Number(end[1]), stdout: stdout.slice(0, end.index), stderr: '' };
  }

  override start(
    command: readonly string[],
    onLine: (line: string, stream: 'stdout' | 'stderr') => void,
    environment: NodeJS.ProcessEnv = {},
  ): Background {
    const wanted = ['PATH', 'NODE_OPTIONS'].flatMap((name) => {
      const value = environment[name];
      return value === undefined ? [] : [`export ${name}=${quoted(value)}`];
    });
    const script = [...wanted, `exec ${command.map(quoted).join(' ')} </dev/null 2>&1`].join('\n');
    const line = Buffer.from(script).toString('base64');
    return this.#track(
      start(['sh', '-c', `exec ${this.#shell().map(quoted).join(' ')} <<END\n${line}\nEND\n`], onLine),
    );
  }

  /** Starts a command that reads the standard input of the returned process. `onLine` receives its standard output. */
  startInteractive(command: readonly string[], onLine: (line: string) => void): Background {
    const onOutput = (line: string, stream: string): void => void (stream === 'stdout' && onLine(line));
    const background = start(this.#shell(0), onOutput, process.env, 'pipe');
    background.process.stdin?.write(`${Buffer.from(`exec ${command.map(quoted).join(' ')}`).toString('base64')}\n`);
    return this.#track(background);
  }

  #track(background: Background): Background {
    this.#started.add(background);
    void background.ended.finally(() => this.#started.delete(background));
    return background;
  }

  /** `lingerS` is how long the connection stays open after one side has closed it. */
  #shell(lingerS = 100_000): readonly string[] {
    return this.#atSwitch('socat', '-t', String(lingerS), '-', `TCP:${this.#ends[1]}:${shellPort},connect-timeout=2`);
  }
}

const quoted = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`;
