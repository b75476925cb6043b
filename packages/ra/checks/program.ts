/** Runs the external programs of health checks, with a timeout. */
import { spawn } from 'node:child_process';
import type { ProgramResult, RunOptions } from '../src/resident.ts';
import { groupGone, stuckMembers, withDeadline } from './deadline.ts';
import { keepOutput } from './kept-output.ts';
import { timeoutReason } from './result.ts';

export interface Exit {
  /** Undefined if the program could not be started, timed out or was killed. */
  readonly code: number | undefined;
  /** The exit code or other outcome. It quotes no output, because it becomes part of an exit reason. */
  readonly why: string;
  readonly hasTimedOut?: true;
  /** The last line of output. */
  readonly lastLine?: string;
}

/** How long a killed program has to exit before its timeout is reported without its output. */
export const killGraceMs = 250;
/** How long to wait for the remaining output after an exit. A child of the program may keep the pipes open. */
const drainMs = 50;
/** The number of characters kept from the end of the output, and from the start of its last line. */
const outputMax = 32_768;
const lineMax = 200;

/** The running programs, as arguments of `kill`: a process group is negative. */
const running = new Set<number>();
/** The process group of each command, until all of its members have exited. */
const groups = new Map<string, number>();

/** Kills all running programs and their children. */
export function killPrograms(): void {
  for (const target of running) kill(target);
}

function kill(target: number): void {
  try {
    process.kill(target, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error; // it has just exited
  }
}

export const shellLine = (argv: readonly string[]): string =>
  argv.map((word) => `'${word.replaceAll("'", String.raw`'\''`)}'`).join(' ');

/**
 * Runs a shell command line. It is passed in the environment, because a check such as `pgrep -f NAME` would find it in
 * the arguments of the shell or of runuser, and always pass.
 */
export function runCommandLine(
  commandLine: string,
  user: string | undefined,
  timeoutMs: number,
  environment: Readonly<Record<string, string>> = {},
): Promise<Exit> {
  const shell = ['/bin/sh', '-c', 'eval "$_0"'];
  const argv = user === undefined ? shell : ['runuser', '-u', user, '--', ...shell];
  return runProgram(argv, timeoutMs, { ...environment, _0: commandLine });
}

export const stuckReason = (timeoutMs: number): string =>
  `${timeoutReason(timeoutMs)}; the check is stuck (check storage)`;

/** Describes how a program with this timeout has ended. */
export function exitOf({ outcome, stdout, stderr, stuckPids }: ProgramResult, timeoutMs: number): Exit {
  if (stuckPids !== undefined) return { code: undefined, why: stuckReason(timeoutMs), hasTimedOut: true };
  if (outcome.type === 'notStarted') return { code: undefined, why: outcome.message };
  const lastLine = (stderr.trim() || stdout.trim()).split('\n').at(-1)?.slice(0, lineMax) ?? '';
  if (outcome.type === 'exited') return { code: outcome.code, why: `exit code ${outcome.code}`, lastLine };
  const why = outcome.type === 'timedOut' ? timeoutReason(timeoutMs) : `killed by ${outcome.signal}`;
  return { code: undefined, why, lastLine, ...(outcome.type === 'timedOut' && { hasTimedOut: true }) };
}

export async function runProgram(
  argv: readonly string[],
  timeoutMs: number,
  environment: Readonly<Record<string, string>> = {},
): Promise<Exit> {
  const exit = exitOf(await runLocally(argv, { timeoutMs, environment, killsChildren: true }), timeoutMs);
  if (exit.code !== 0) keepOutput(process.env, exit.lastLine ?? '', (line) => process.stderr.write(`${line}\n`));
  return exit;
}

/** Runs a child process. With a timeout, it has its own process group, so that its children are killed too. */
export async function runLocally(argv: readonly string[], options: RunOptions): Promise<ProgramResult> {
  if (options.timeoutMs === undefined) return await run(argv, options, () => undefined);
  const key = JSON.stringify([argv, options.environment]);
  const result = await withDeadline(key, options.timeoutMs + killGraceMs, undefined, () =>
    run(argv, options, (pid) => groups.set(key, pid)).finally(() => groups.delete(key)),
  );
  if (result !== undefined) return result;
  // On a busy machine, an ordinary program can also be slow to exit.
  const group = groups.get(key);
  const stuckPids = group === undefined ? [] : stuckMembers(group);
  return { outcome: { type: 'timedOut' }, stdout: '', stderr: '', ...(stuckPids.length > 0 && { stuckPids }) };
}

function run(
  [program = '', ...rest]: readonly string[],
  { timeoutMs, environment, stdin, killsChildren = false }: RunOptions,
  started: (pid: number) => void,
): Promise<ProgramResult> {
  return new Promise((resolve) => {
    const detached = timeoutMs !== undefined;
    const child = spawn(program, rest, {
      detached,
      stdio: [stdin === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
      env: { ...process.env, ...environment },
    });
    const output = { stdout: '', stderr: '' };
    child.once('error', ({ code = 'UNKNOWN', message }: NodeJS.ErrnoException) =>
      resolve({ outcome: { type: 'notStarted', code, message }, ...output }),
    );
    const { pid } = child;
    if (pid === undefined) return;
    const target = detached ? -pid : pid;
    running.add(target);
    started(pid);
    child.stdin?.on('error', () => undefined).end(stdin); // a program need not read its input
    for (const name of ['stdout', 'stderr'] as const)
      child[name]?.setEncoding('utf8').on('data', (part: string) => {
        output[name] = (output[name] + part).slice(-outputMax);
      });
    let isLate = false;
    const expire = (): void => {
      isLate = true;
      kill(target);
    };
    const timer = detached ? setTimeout(expire, timeoutMs) : undefined;
    child.once('exit', (code, signal) => {
      clearTimeout(timer);
      running.delete(target);
      if (killsChildren && detached) kill(target);
      const end =
        signal === null ? ({ type: 'exited', code: code ?? 0 } as const) : ({ type: 'signalled', signal } as const);
      const finish = (): void => resolve({ outcome: isLate ? { type: 'timedOut' } : end, ...output });
      if (isLate) return void groupGone(pid).then(finish);
      const drain = setTimeout(() => setImmediate(finish), drainMs);
      child.once('close', () => {
        clearTimeout(drain);
        finish();
      });
    });
  });
}
