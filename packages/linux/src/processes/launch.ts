/**
 * Starts one program as the leader of a session of its own, with pipes to it, and says how it ended.
 *
 * Two ways. Node's own (`launchByFork`) copies the page tables of the whole daemon before the new program replaces the
 * copy: 18 ms at 200 MB on a quiet machine, and all that time nothing else of the daemon can run that touches new memory,
 * the thread of the heartbeats included. `native/launch.ts` borrows the daemon's memory instead (posix_spawn): 1 ms whatever
 * its size. Each failover starts two programs one after the other, and each monitor one.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import type { ProcessEnded } from '@systole/kernel';

interface Program {
  readonly path: string;
  readonly arguments: readonly string[];
  /** All of it: nothing is inherited. */
  readonly environment: Readonly<Record<string, string>>;
  /** Otherwise it reads from /dev/null. */
  readonly isTold: boolean;
}

/** How it ended by itself, or that it never began. */
export type ProgramEnd = Exclude<ProcessEnded['outcome'], { readonly type: 'timedOut' }>;

/** What a program writes to one of its streams. */
export interface Output {
  /** Reads it as it comes, from now on. Until then the pipe holds some 64 KB, and a program that writes more waits. */
  readonly listen: () => Readable;
  /**
   * Without `listen`: hands over what is there now. False: another process may write more. Undefined: there is always
   * somebody who listens.
   */
  readonly take?: (chunk: (bytes: Buffer) => void) => boolean;
}

interface Launched {
  /** Undefined: it did not start, which is told as its end. */
  readonly pid: number | undefined;
  readonly stdin: Writable | undefined;
  readonly stdout: Output | undefined;
  readonly stderr: Output | undefined;
}

/** Its end is told once, and never before the call returns; output may still be in the pipes then. */
export type Launch = (program: Program, ended: (end: ProgramEnd) => void) => Launched;

export const launchByFork: Launch = (program, ended) => {
  let child: ChildProcess;
  try {
    child = spawn(program.path, program.arguments, {
      detached: true,
      env: program.environment,
      stdio: [program.isTold ? 'pipe' : 'ignore', 'pipe', 'pipe'],
    });
  } catch (error) {
    // Arguments that no system call could take, such as a NUL in a parameter.
    const { code, message } = error as NodeJS.ErrnoException;
    return notStarted(ended, code ?? 'EINVAL', message);
  }
  child.once('error', (error: NodeJS.ErrnoException) => {
    if (child.pid !== undefined) return; // a signal or a write failed, the program itself runs on
    ended({ type: 'notStarted', code: error.code ?? 'UNKNOWN', message: error.message });
  });
  child.once('exit', (code, signal) =>
    ended(signal === null ? { type: 'exited', code: code ?? 0 } : { type: 'signalled', signal }),
  );
  return {
    pid: child.pid,
    stdin: child.stdin ?? undefined,
    stdout: child.stdout === null ? undefined : listenedTo(child.stdout),
    stderr: child.stderr === null ? undefined : listenedTo(child.stderr),
  };
};

const listenedTo = (stream: Readable): Output => ({ listen: () => stream });

export function notStarted(ended: (end: ProgramEnd) => void, code: string, message: string): Launched {
  queueMicrotask(() => ended({ type: 'notStarted', code, message }));
  return { pid: undefined, stdin: undefined, stdout: undefined, stderr: undefined };
}
