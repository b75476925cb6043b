/** What a machine's kernel reports about its processes and IP addresses, whether that kernel is the host's or its own. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Background } from '../lab/command.ts';
import { KernelMachine } from '../lab/kernel-machine.ts';
import type { Machine } from '../lab/namespaces.ts';

/** A machine that is off has no processes and no addresses. */
export interface MachineView {
  /** After this, the other methods report nothing older than the call. */
  refresh(): Promise<void>;
  /** The command line of each process, by its PID on the machine. A kernel thread has its name in brackets. */
  commands(): ReadonlyMap<number, string>;
  hasAddress(address: string): boolean;
}

export const viewOf = (machine: Machine): MachineView =>
  machine instanceof KernelMachine ? new GuestView(machine) : new NamespaceView(machine);

/** Reads the machine's /proc directly, so it is always current. */
class NamespaceView implements MachineView {
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  refresh(): Promise<void> {
    return Promise.resolve();
  }

  commands(): ReadonlyMap<number, string> {
    if (!this.#machine.isOn) return new Map();
    const proc = `/proc/${this.#machine.pid}/root/proc`;
    const pids = unlessGone(() => readdirSync(proc), []).filter((name) => /^\d+$/u.test(name));
    // Until a booting machine has changed its root, it may still see the host's processes.
    if (!textOf(`${proc}/1/comm`).startsWith('systemd')) return new Map();
    return new Map(pids.map((pid) => [Number(pid), textOf(`${proc}/${pid}/cmdline`).replaceAll('\0', ' ')]));
  }

  hasAddress(address: string): boolean {
    return this.#machine.isOn && textOf(`/proc/${this.#machine.pid}/net/fib_trie`).includes(`-- ${address}\n`);
  }
}

/** The text of a file on a machine that shares the host's kernel, or nothing if either is gone. */
export const fileOn = (machine: Machine, path: string): string =>
  machine.isOn ? textOf(`/proc/${machine.pid}/root${path}`) : '';

const textOf = (path: string): string => unlessGone(() => readFileSync(path, 'utf8'), '');

/** A process, or a whole machine, may disappear at any moment. */
function unlessGone<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) return fallback;
    throw error;
  }
}

/**
 * Responds to each line of input with one line: the addresses, and then `PID COMMAND` for each process, separated by tabs. System
 * calls are slow in User-Mode Linux, so it never forks, and rereads the command line of an old process only every 20th time.
 * It also rereads the parent of a new process. Otherwise a child that has just forked could be seen as the service before its parent.
 */
const reporter = String.raw`
$| = 1;
my (%commands, %ages);
sub text {
  sysopen(my $file, shift, 0) or return '';
  my $text = '';
  1 while sysread($file, $text, 65536, length $text);
  return $text;
}
while (<STDIN>) {
  opendir(my $proc, '/proc');
  my @pids = grep { /^\d+$/ } readdir $proc;
  my @parents = grep { $_ } map { text("/proc/$_/stat") =~ /.*\) \S (\d+)/s } grep { !$ages{$_} } @pids;
  for my $pid ((grep { $ages{$_}++ < 20 || ($ages{$_} + $_) % 20 == 0 } @pids), @parents) {
    $commands{$pid} = (text("/proc/$pid/cmdline") || '[' . text("/proc/$pid/comm") =~ s/\n/]/r) =~ tr/\0\t\r\n/ /r;
  }
  print join("\t", join(' ', text('/proc/net/fib_trie') =~ /\|-- (\S+)/g), map { "$_ $commands{$_}" } @pids), "\n";
}`;

/** Queries a program in the guest, which it starts again after each boot. The program ends with the machine. */
class GuestView implements MachineView {
  readonly #machine: KernelMachine;
  #reporter: Background | undefined;
  /** The fields of the latest response, unless the program has exited since. */
  #fields: readonly string[] | undefined;
  #responded = (): void => undefined;

  constructor(machine: KernelMachine) {
    this.#machine = machine;
  }

  /** It does not wait for a machine that is booting, which has no network until the lab can run commands on it. */
  async refresh(): Promise<void> {
    if (!this.#machine.isOn) return;
    if (this.#reporter === undefined) return this.#connect();
    if (this.#fields === undefined) return;
    this.#reporter.process.stdin?.write('\n');
    await new Promise<void>((resolve) => (this.#responded = resolve));
  }

  #connect(): void {
    const record = (fields: readonly string[] | undefined): void => {
      this.#fields = fields;
      this.#responded();
    };
    const started = this.#machine.startInteractive(['perl', '-e', reporter], (line) => {
      if (this.#reporter === started) record(line.split('\t'));
    });
    this.#reporter = started;
    started.process.stdin?.write('\n');
    void started.ended.then(() => {
      this.#reporter = undefined;
      record(undefined);
    });
  }

  get #current(): readonly string[] {
    return (this.#machine.isOn ? this.#fields : undefined) ?? [];
  }

  commands(): ReadonlyMap<number, string> {
    const processes = this.#current.slice(1);
    return new Map(processes.map((text) => [Number.parseInt(text, 10), text.slice(text.indexOf(' ') + 1)]));
  }

  hasAddress(address: string): boolean {
    return this.#current[0]?.split(' ').includes(address) ?? false;
  }
}
