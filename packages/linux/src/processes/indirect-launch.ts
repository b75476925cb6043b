/**
 * Starting a program blocks the calling thread until the kernel has loaded it. A program on storage that can hang is
 * therefore started through a local one, and only that child waits.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { launchProblem, type ProcessEnded } from '@systole/kernel';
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
  const interpreter = /^#![ \t]*(\/\S+)/u.exec(headOf(program))?.[1];
  return interpreter !== undefined && separateStorageOf(interpreter) !== undefined;
}

function headOf(script: string): string {
  let file: number | undefined;
  try {
    file = openSync(script, 'r');
    return head.toString('utf8', 0, readSync(file, head));
  } catch {
    return ''; // starting it reports the error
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

/** Names the cause if a script on local storage could not be executed. Exit code 127 may come from `#!/usr/bin/env`. */
export function explainedOutcome(program: string, outcome: ProcessEnded['outcome']): ProcessEnded['outcome'] {
  const code = outcome.type === 'notStarted' ? outcome.code : undefined;
  if (code !== 'ENOENT' && code !== 'EACCES' && !(outcome.type === 'exited' && outcome.code === 127)) return outcome;
  const problem = program.includes('/') ? launchProblem(program, headOf(program), code) : undefined;
  if (problem === undefined) return outcome;
  return { type: 'notStarted', code: code ?? 'ENOENT', message: `${problem.text}; to fix it: ${problem.advice}` };
}
