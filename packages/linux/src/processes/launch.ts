/**
 * Starts a program in a new session, with pipes for its standard streams, and reports its exit.
 *
 * There are two implementations. Node's (`launchByFork`) copies the daemon's page tables before exec. That takes 18 ms
 * at 200 MB on an idle machine, during which no thread of the daemon can touch new memory, including the one that sends
 * heartbeats. `native/launch.ts` uses `posix_spawn`, which takes 1 ms at any size. Every failover starts two programs
 * in sequence, and every monitor starts one.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import type { ProcessEnded } from '@systole/kernel';

interface Program {
  readonly path: string;
  readonly arguments: readonly string[];
  /** The complete environment. Nothing is inherited. */
  readonly environment: Readonly<Record<string, string>>;
  /** Whether standard input is a pipe. Otherwise it is /dev/null. */
  readonly hasInput: boolean;
}

/** How the program exited, or why it did not start. */
export type ProgramEnd = Exclude<ProcessEnded['outcome'], { readonly type: 'timedOut' }>;

/** One of a program's output streams. */
export interface Output {
  /** Starts streaming the output. Until then the pipe buffers about 64 KB, and a program that writes more blocks. */
  readonly listen: () => Readable;
  /**
   * Alternative to `listen`: reads what is in the pipe now. Returns false if another process may write more. Undefined
   * if the launcher always streams.
   */
  readonly take?: (chunk: (bytes: Buffer) => void) => boolean;
  /**
   * Starts a `discarder` on the pipe, which must still be open. Returns false if that fails; otherwise the caller must
   * destroy its stream immediately.
   */
  readonly handOver: () => boolean;
}

/** Copies a pipe to /dev/null. It outlives the daemon, and exits when the last writer closes the pipe. */
export const discarder = '/bin/cat';

interface Launched {
  /** Undefined if the program did not start. The reason is reported through `ended`. */
  readonly pid: number | undefined;
  readonly stdin: Writable | undefined;
  readonly stdout: Output | undefined;
  readonly stderr: Output | undefined;
}

/**
 * `ended` is called exactly once, and never before the call returns. Output may still be in the pipes at that point.
 */
export type Launch = (program: Program, ended: (end: ProgramEnd) => void) => Launched;

export const launchByFork: Launch = (program, ended) => {
  let child: ChildProcess;
  try {
    child = spawn(program.path, program.arguments, {
      detached: true,
      env: program.environment,
      stdio: [program.hasInput ? 'pipe' : 'ignore', 'pipe', 'pipe'],
    });
  } catch (error) {
    // The arguments are invalid for any system call, for example because of a NUL character.
    const { code, message } = error as NodeJS.ErrnoException;
    return notStarted(ended, code ?? 'EINVAL', message);
  }
  child.once('error', (error: NodeJS.ErrnoException) => {
    if (child.pid !== undefined) return; // a signal or a write failed; the program is still running
    ended({ type: 'notStarted', code: error.code ?? 'UNKNOWN', message: error.message });
  });
  child.once('exit', (code, signal) =>
    ended(signal === null ? { type: 'exited', code: code ?? 0 } : { type: 'signalled', signal }),
  );
  return {
    pid: child.pid,
    stdin: child.stdin ?? undefined,
    stdout: child.stdout ? listenedTo(child.stdout) : undefined,
    stderr: child.stderr ? listenedTo(child.stderr) : undefined,
  };
};

const listenedTo = (stream: Readable): Output => ({
  listen: () => stream,
  handOver: () => {
    try {
      const child = spawn(discarder, { detached: true, env: {}, stdio: [stream, 'ignore', 'ignore'] });
      child.on('error', () => undefined).unref(); // the missing pid reports the failure
      return child.pid !== undefined;
    } catch {
      return false; // out of memory
    }
  },
});

export function notStarted(ended: (end: ProgramEnd) => void, code: string, message: string): Launched {
  queueMicrotask(() => ended({ type: 'notStarted', code, message }));
  return { pid: undefined, stdin: undefined, stdout: undefined, stderr: undefined };
}
