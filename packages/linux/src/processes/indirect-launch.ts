/**
 * Starting a program blocks the calling thread until the kernel has loaded it. A program on storage that can hang is
 * therefore started through a local one, and only that child waits.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import type { ProcessEnded } from '@systole/kernel';
import { separateStorageOf } from '../system/separate-storage.ts';

/** Unlike a shell or `env`, `nice` accepts any path and leaves the environment as it is. */
const intermediary = '/usr/bin/nice';
/** The kernel reads no more of a `#!` line. */
const head = Buffer.alloc(256);

/** The command that runs `argv` without blocking its caller. */
export function withoutBlocking(argv: readonly string[]): readonly string[] {
  const [program = ''] = argv;
  return mayHang(program) ? [intermediary, '-n', '0', ...argv] : argv;
}

function mayHang(program: string): boolean {
  if (!program.includes('/')) return false;
  if (separateStorageOf(program) !== undefined) return true;
  const interpreter = interpreterOf(program);
  return interpreter !== undefined && separateStorageOf(interpreter) !== undefined;
}

function interpreterOf(script: string): string | undefined {
  let file: number | undefined;
  try {
    file = openSync(script, 'r');
    return /^#![ \t]*(\/\S+)/u.exec(head.toString('utf8', 0, readSync(file, head)))?.[1];
  } catch {
    return undefined; // starting it reports the error
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Reports the intermediary's failure to run `program` in the same way as a direct start would. */
export function directOutcome(program: string, { outcome, stderr }: ProcessEnded): ProcessEnded['outcome'] {
  const code = outcome.type === 'exited' ? { 126: 'EACCES', 127: 'ENOENT' }[outcome.code] : undefined;
  if (code === undefined || !stderr.startsWith(`${intermediary}: `)) return outcome;
  return { type: 'notStarted', code, message: `spawn ${program} ${code}` };
}
