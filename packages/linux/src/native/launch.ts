/**
 * Starts programs with `posix_spawn`. The child shares the daemon's memory until
 * it calls exec, so the cost does not depend on the daemon's size. `processes/launch.ts` explains why that matters.
 *
 * Node's own handler also receives SIGCHLD. Each handler reaps only the processes that it started. One signal may cover
 * several exits.
 */
import { constants } from 'node:os';
import { Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';
import { discarder, type Launch, launchByFork, notStarted, type Output, type ProgramEnd } from '../processes/launch.ts';
import { type Call, callC } from './library.ts';

/** From <fcntl.h>, <spawn.h> and <sys/wait.h> of Linux and glibc. */
const readWrite = 2;
const closeOnExec = 0o2000000;
const spawnFlags = 0x04 | 0x08 | 0x80; // default signal handling, no blocked signals, new session
const doNotWait = 1;
const setFlags = 4;
const neverWaits = 0o4000;
/** From <sys/resource.h>. */
const openFiles = 7;
const openFilesUsual = 1024n;
/** With a higher limit, a child that closes every possible descriptor would take minutes. */
const openFilesMax = 1_048_576n;
/** Large enough for the C library's attribute, file action and signal set structures (336, 80 and 128 bytes). */
const structureBytes = 512;

type SpawnCalls = Readonly<ReturnType<typeof declareSpawn>>;

/** Returns the `posix_spawn` launcher. Only the main thread can use it, because only that one receives SIGCHLD. */
export const nativeLaunch = (): Promise<Launch> =>
  callC((c) => launchBy(declareSpawn((declaration) => c.func(declaration))));

function declareSpawn(call: (declaration: string) => Call) {
  return {
    pipe2: call('int pipe2(_Out_ int *, int)'),
    open: call('int open(const char *, int)'),
    close: call('int close(int)'),
    read: call('long read(int, void *, size_t)'),
    control: call('int fcntl(int, int, int)'),
    waitpid: call('int waitpid(int, _Out_ int *, int)'),
    spawn: call('int posix_spawn(_Out_ int *, const char *, void *, void *, const char **, const char **)'),
    actionsInit: call('int posix_spawn_file_actions_init(void *)'),
    actionsDup: call('int posix_spawn_file_actions_adddup2(void *, int, int)'),
    actionsDestroy: call('int posix_spawn_file_actions_destroy(void *)'),
    attributesInit: call('int posix_spawnattr_init(void *)'),
    attributesFlags: call('int posix_spawnattr_setflags(void *, int16)'),
    attributesDefaults: call('int posix_spawnattr_setsigdefault(void *, void *)'),
    attributesMask: call('int posix_spawnattr_setsigmask(void *, void *)'),
    limit: call('int prlimit64(int, int, void *, void *)'),
  };
}

/**
 * The soft limit of open files that this process was started with, such as `LimitNOFILE` of its unit. Node raises its
 * own to the hard limit, so the installed launcher records the original.
 */
function originalOpenFiles(): bigint {
  const recorded = process.env['SYSTOLE_OPEN_FILES'] ?? '';
  const limit = /^[1-9]\d*$/u.test(recorded) ? BigInt(recorded) : openFilesUsual;
  return limit < openFilesMax ? limit : openFilesMax;
}

/** `streams` become standard input, output and error. `failure` is an error number, or 0. */
function spawn(
  c: SpawnCalls,
  path: string,
  args: readonly string[],
  environment: readonly string[],
  streams: readonly number[],
): { readonly pid: number; readonly failure: number } {
  const actions = Buffer.alloc(structureBytes);
  const attributes = Buffer.alloc(structureBytes);
  c.actionsInit(actions);
  try {
    for (const [target, descriptor] of streams.entries()) c.actionsDup(actions, descriptor, target);
    c.attributesInit(attributes);
    c.attributesDefaults(attributes, Buffer.alloc(structureBytes, 0xff));
    c.attributesMask(attributes, Buffer.alloc(structureBytes));
    c.attributesFlags(attributes, spawnFlags);
    const pid = [0];
    // C arrays of strings end with a null pointer.
    const failure = c.spawn(pid, path, actions, attributes, [path, ...args, null], [...environment, null]);
    return { pid: pid[0] ?? 0, failure };
  } finally {
    c.actionsDestroy(actions);
  }
}

function launchBy(c: SpawnCalls): Launch {
  /** Soft and hard limit. */
  const files = new BigUint64Array(2);
  c.limit(0, openFiles, null, files);
  const wanted = originalOpenFiles();
  if ((files[0] ?? 0n) > wanted) files[0] = wanted;

  const running = new Map<number, (end: ProgramEnd) => void>();
  process.on('SIGCHLD', () => {
    for (const [pid, ended] of running) {
      const status = [0];
      const answer = c.waitpid(pid, status, doNotWait);
      if (answer === 0) continue;
      running.delete(pid);
      ended(
        answer === pid
          ? endOf(status[0] ?? 0)
          : { type: 'notStarted', code: 'ECHILD', message: 'its exit status was lost' },
      );
    }
  });

  const handOver = (pipe: number): boolean => {
    const devNull = c.open('/dev/null', readWrite | closeOnExec);
    if (devNull < 0) return false;
    c.control(pipe, setFlags, 0); // the discarder needs blocking reads
    const { pid, failure } = spawn(c, discarder, [], [], [pipe, devNull, devNull]);
    c.close(devNull);
    if (failure === 0) running.set(pid, () => undefined);
    else c.control(pipe, setFlags, neverWaits);
    return failure === 0;
  };

  return (program, ended) => {
    if (!program.path.includes('/')) return launchByFork(program, ended); // needs a PATH search
    const argv = [program.path, ...program.arguments];
    const environment = Object.entries(program.environment).map(([name, value]) => `${name}=${value}`);
    const impossible = [...argv, ...environment].find((word) => word.includes('\0'));
    if (impossible !== undefined) {
      return notStarted(ended, 'ERR_INVALID_ARG_VALUE', `NUL character in ${JSON.stringify(impossible)}`);
    }
    const opened: number[] = [];
    try {
      const pipe = (): readonly [number, number] => {
        const ends = [-1, -1];
        if (c.pipe2(ends, closeOnExec) !== 0) throw new Error('cannot create a pipe: too many open files');
        opened.push(...ends);
        return ends as [number, number];
      };
      const input = program.hasInput ? pipe() : undefined;
      const output = pipe();
      const errors = pipe();
      const devNull = input === undefined ? c.open('/dev/null', readWrite | closeOnExec) : -1;
      if (input === undefined) opened.push(devNull);
      const streams = [input?.[0] ?? devNull, output[1], errors[1]];
      const { pid, failure } = spawn(c, program.path, program.arguments, environment, streams);
      // A script without a shebang line is meant for the shell. Node's launcher handles that case.
      if (failure === constants.errno.ENOEXEC) return launchByFork(program, ended);
      if (failure !== 0) {
        const code = getSystemErrorName(-failure);
        return notStarted(ended, code, `spawn ${program.path} ${code}`);
      }
      running.set(pid, ended);
      c.limit(pid, openFiles, files, null);
      const ours = [output[0], errors[0], ...(input === undefined ? [] : [input[1]])];
      for (const kept of ours) opened.splice(opened.indexOf(kept), 1);
      return {
        pid,
        stdin: input === undefined ? undefined : new Socket({ fd: input[1], readable: false, writable: true }),
        stdout: outputOf(c, output[0], handOver),
        stderr: outputOf(c, errors[0], handOver),
      };
    } catch (error) {
      return notStarted(ended, 'EMFILE', (error as Error).message);
    } finally {
      for (const one of opened) if (one >= 0) c.close(one);
    }
  };
}

/** Maximum number of reads when draining a pipe. If there is more output, the caller switches to a stream. */
const readingsMax = 16;
const room = Buffer.allocUnsafeSlow(65_536);

/**
 * Wraps an output pipe. Most agents exit quickly, and reading the pipe once afterwards is cheaper than creating a Node
 * socket for it.
 */
function outputOf(c: SpawnCalls, pipe: number, handOver: (pipe: number) => boolean): Output {
  return {
    handOver: () => handOver(pipe),
    listen: () => new Socket({ fd: pipe, readable: true, writable: false }),
    take: (chunk) => {
      c.control(pipe, setFlags, neverWaits);
      for (let readings = 0; readings < readingsMax; readings += 1) {
        const length = c.read(pipe, room, room.length);
        if (length < 0) return false;
        if (length === 0) {
          c.close(pipe);
          return true;
        }
        chunk(Buffer.from(room.subarray(0, length)));
      }
      return false;
    },
  };
}

/** Decodes a `waitpid` status. */
function endOf(status: number): ProgramEnd {
  const signal = status & 0x7f;
  if (signal === 0) return { type: 'exited', code: (status >> 8) & 0xff };
  const name = Object.entries(constants.signals).find(([, number]) => number === signal)?.[0];
  return { type: 'signalled', signal: name ?? `signal ${signal}` };
}
