/**
 * Runs a program without a shell, and returns its output as text. The output has no limit, because that of tools such as
 * `ss` grows with the machine. Set `maxBuffer` for a program that the operator has chosen, and that might never stop writing.
 */
import {
  execFile,
  type ExecFileOptions,
  type PromiseWithChild,
  spawnSync,
  type SpawnSyncOptions,
  type SpawnSyncReturns,
} from 'node:child_process';
import { promisify } from 'node:util';

/** The reason of a rejected `runFile`. `code` is the exit status, or a system error such as `ENOENT`. */
export interface RunFailure extends Error {
  readonly code?: number | string | null;
  readonly killed?: boolean;
  readonly stdout?: string;
  readonly stderr?: string;
}

/** Rejects with a `RunFailure` unless the program exits with 0. */
export const runFile = (
  program: string,
  args: readonly string[],
  options: Omit<ExecFileOptions, 'encoding'> = {},
): PromiseWithChild<{ readonly stdout: string; readonly stderr: string }> =>
  promisify(execFile)(program, args, { maxBuffer: Infinity, ...options, encoding: 'utf8' });

export type Ran = SpawnSyncReturns<string>;

/** Blocks, so the daemon must not use it. `error` is set if the program could not run, and the output is then empty. */
export function runFileSync(
  program: string,
  args: readonly string[],
  options: Omit<SpawnSyncOptions, 'encoding'> = {},
): Ran {
  const ran = spawnSync(program, args, { maxBuffer: Infinity, ...options, encoding: 'utf8' });
  return { ...ran, stdout: ran.stdout ?? '', stderr: ran.stderr ?? '' };
}
