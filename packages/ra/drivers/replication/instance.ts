/** One action on a database server of this node: its process, its runtime directory, and the files that belong to its user. */
import { setMaxListeners } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { constants, open, statfs } from 'node:fs/promises';
import { uptime, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { exitCode, ignoreCodes } from '@systole/kernel';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { instanceOf, stateDirectoryOf } from '../../src/ocf-values.ts';
import type { Driver, Marks, Member, Steps } from '../../src/replication/member.ts';
import type { AgentAnswer, AgentCall, ResidentAgent, RunOptions } from '../../src/resident.ts';
import { describeProcessEnd } from '../../src/result.ts';
import { signalAll } from '../systemd/processes.ts';
import { ClusterTools } from './cluster.ts';
import { runTool } from './daemon.ts';
import { marksIn } from './marks.ts';
import { receiptsOf } from './receipts.ts';
import { awaiting, perform } from './steps.ts';

/** A database cannot allocate its next log segment with less free space than this. */
export const fullDiskBytes: number = 16 * 2 ** 20;
const exitPollMs = 20;
/** How long a killed server has to exit. */
const killWaitMs = 10_000;
/** The part of the stop timeout that is reserved for killing the server. */
const killReserveMs = 15_000;
/** The stop timeout on a command line that sets none. */
const defaultStopMs = 120_000;
const fileBytesMax = 2 ** 22;

/** Runs its arguments in a session of their own. `$0` is the directory for the output, and for the process ID and start time. */
const launchScript = `umask 007 && ulimit -n "$(ulimit -Hn)" && cd / || exit
unset OCF_RESKEY_password
setsid "$@" </dev/null >>"$0/output" 2>&1 &
echo "$! $(sed 's/.*) //' "/proc/$!/stat" | cut -d ' ' -f 20)" >"$0/pid"`;

/** The time since boot, which marks can store. */
export const now = (): number => Math.round(uptime() * 1000);

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Undefined unless it is a readable regular file. The database's user could have replaced it with a pipe. */
export async function readOwnedFile(path: string): Promise<string | undefined> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch(
    ignoreCodes('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP', 'ENXIO', 'ESTALE', 'EIO'),
  );
  const stats = await file?.stat();
  return stats?.isFile() === true && stats.size <= fileBytesMax ? await file?.readFile('utf8') : undefined;
}

/** The cause, if the file system has no space or no inodes left. */
export async function fullDisk(directory: string): Promise<string | undefined> {
  const disk = await statfs(directory).catch(ignoreCodes('ENOENT', 'EACCES', 'EIO'));
  if (disk === undefined) return undefined;
  const lacksSpace = disk.bavail * disk.bsize <= fullDiskBytes && disk.bavail < disk.blocks - disk.bfree;
  return lacksSpace || (disk.files > 0 && disk.ffree === 0) ? `the disk of ${directory} is full` : undefined;
}

/** Returns as soon as the call is aborted, even if the action is waiting for a disk. */
export const abortable =
  (agent: ResidentAgent): ResidentAgent =>
  (call) =>
    new Promise<AgentAnswer>((resolve, reject) => {
      call.signal.addEventListener('abort', () => resolve({ code: exitCode.generic, reason: 'aborted' }));
      agent(call).then(resolve, reject);
    });

export class Instance {
  readonly call: AgentCall;
  readonly user: string;
  readonly self: string;
  readonly resource: string;
  /** Holds the pid file, the server's output and the marks. */
  readonly runtime: string;
  readonly marks: Marks;
  /** These outlast the server's process. */
  readonly bootMarks: Marks;
  readonly cluster: ClusterTools;
  readonly #kind: string;

  static async of(call: AgentCall, kind: string, user: string): Promise<Instance> {
    return new Instance(call, kind, user, call.meta['on_node'] || (await runTool(call, ['crm_node', '-n'])).output);
  }

  private constructor(call: AgentCall, kind: string, user: string, self: string) {
    const state = stateDirectoryOf(call.environment);
    // Every connection and wait listens for the end of the call.
    setMaxListeners(0, call.signal);
    this.call = call;
    this.#kind = kind;
    this.user = user;
    this.self = self;
    this.resource = instanceOf(call.environment).replace(/:.*/u, '');
    this.runtime = `${state}/${kind}-${this.resource}`;
    this.marks = marksIn(this.runtime, call.signal);
    this.bootMarks = marksIn(state, call.signal);
    this.cluster = new ClusterTools(call, this.resource);
  }

  /** Another process of the same resource, with its own runtime directory. */
  helper(name: string): Instance {
    return new Instance(this.call, `${this.#kind}.${name}`, this.user, this.self);
  }

  member(driver: Driver, { maxLagMs, isStrict }: Pick<Member, 'maxLagMs' | 'isStrict'>): Member {
    const { self, resource, cluster, marks, call } = this;
    const wait = (ms: number): Steps => awaiting(this.sleep(ms));
    return {
      self,
      resource,
      maxLagMs,
      isStrict: isStrict && driver.guarantee === 'synchronous',
      needsStandby: isStrict,
      meta: call.meta,
      driver,
      cluster,
      marks,
      receipts: receiptsOf(this),
      now,
      wallClock: Date.now,
      sleep: wait,
      log: call.log,
    };
  }

  sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.call.signal });
  }

  perform<Result>(steps: Steps<Result>): Promise<Result> {
    return perform(steps, this.call.signal);
  }

  /** Logs a failure that must not fail the action. The next monitor tries again. */
  async attempt<Result>(what: string, work: Promise<Result>): Promise<Result | undefined> {
    try {
      return await work;
    } catch (error) {
      this.call.signal.throwIfAborted();
      this.call.log(`cannot ${what}: ${messageOf(error)}`);
      return undefined;
    }
  }

  /** Returns the output. */
  async run(argv: readonly string[], name = argv[0], options?: RunOptions): Promise<string> {
    const { outcome, stdout, stderr } = await this.call.run(argv, options);
    if (outcome.type === 'exited' && outcome.code === 0) return stdout;
    throw new Error(stderr.trim().split('\n').at(-1) || `${name}: ${describeProcessEnd(outcome)}`);
  }

  #asUser(argv: readonly string[]): readonly string[] {
    if (userInfo().username === this.user) return argv;
    return ['sh', '-c', 'exec setpriv --reuid="$0" --regid="$(id -g "$0")" --init-groups "$@"', this.user, ...argv];
  }

  /** The database's user owns its directories, so root must not write to them. */
  runAsUser(...argv: readonly string[]): Promise<string> {
    return this.run(this.#asUser(argv), argv[0]);
  }

  /** Only that user can read the file. An unchanged one is not written, so that this works on a full disk. */
  async writeAsUser(path: string, stdin: string): Promise<void> {
    if ((await readOwnedFile(path)) !== stdin)
      await this.run(this.#asUser(['sh', '-c', 'umask 077 && cat >"$0"', path]), `cannot write ${path}`, { stdin });
  }

  /** Undefined unless the server is running. The pid file also has the start time, because process IDs are reused. */
  get pid(): number | undefined {
    const [pid, startTicks] = this.marks.get('pid')?.split(' ').map(Number) ?? [];
    return pid && describeProcesses([pid]).some((one) => one.startTicks === startTicks) ? pid : undefined;
  }

  clearRuntime(): void {
    this.call.signal.throwIfAborted();
    rmSync(this.runtime, { recursive: true, force: true });
  }

  createRuntime(): void {
    this.clearRuntime();
    mkdirSync(join(this.runtime, '..'), { recursive: true });
    mkdirSync(this.runtime, { mode: 0o700 });
  }

  async launch(argv: readonly string[]): Promise<void> {
    await this.run(['sh', '-c', launchScript, this.runtime, ...this.#asUser(argv)]);
  }

  signal(...signals: readonly NodeJS.Signals[]): void {
    const { pid } = this;
    for (const signal of signals) signalAll(pid === undefined ? [] : [pid], signal);
  }

  async hasExitedBy(deadline: number): Promise<boolean> {
    while (this.pid !== undefined) {
      if (now() >= deadline) return false;
      await this.sleep(exitPollMs);
    }
    return true;
  }

  /** The time by which a graceful shutdown must be complete. */
  shutdownDeadline(): number {
    const remainingMs = this.call.remainingMs();
    const timeoutMs = Number.isFinite(remainingMs) ? remainingMs : defaultStopMs;
    return now() + Math.max(timeoutMs - killReserveMs, (timeoutMs * 3) / 4);
  }

  /** Includes the server's children. */
  kill(): Promise<boolean> {
    const { pid } = this;
    if (pid !== undefined) signalAll([pid, -pid], 'SIGKILL');
    return this.hasExitedBy(now() + killWaitMs);
  }

  /** The total size of these files, in bytes. */
  async sizeOf(paths: readonly string[]): Promise<number> {
    return Number(/(\d+)\s+\S+\s*$/u.exec(await this.run(['du', '-skc', ...paths]))?.[1]) * 1024;
  }

  /** Publishes the kept data sets as the node attribute NAME-kept, in the form BYTES:PATH[:PATH…], until an operator deletes them. */
  async reportKept(mark: string, paths: readonly string[]): Promise<void> {
    if (paths.length === 0 && !this.bootMarks.has(mark)) return;
    const value = paths.length === 0 ? undefined : [await this.sizeOf(paths), ...paths].join(':');
    if (!(await this.cluster.setValue(`${this.resource}-kept`, value))) return;
    if (value === undefined) this.bootMarks.delete(mark);
    else this.bootMarks.set(mark, '');
  }
}
