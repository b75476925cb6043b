/** Runs the external programs of health checks, with a timeout. */
import { spawn } from 'node:child_process';
import { groupGone, isGroupStuck, withDeadline } from './deadline.ts';
import { timeoutReason } from './reasons.ts';

export interface Exit {
  /** Undefined if the program could not be started, timed out or was killed. */
  readonly code: number | undefined;
  /** The exit code or other outcome, and the last line of output. */
  readonly why: string;
  /** The last line of output alone, if the program has exited. */
  readonly lastLine?: string;
}

/** How long a killed program has to exit before its timeout is reported without its output. */
export const killGraceMs = 250;
/** How long to wait for the remaining output after a failure. A child of the program may keep the pipes open. */
const drainMs = 50;
/** The number of characters kept from the end of the output, and from the start of its last line. */
const outputMax = 4096;
const lineMax = 200;

/** The process groups of the running programs. */
const running = new Set<number>();
/** The process group of each command, until all of its members have exited. */
const groups = new Map<string, number>();

/** Kills all running programs and their children. */
export function killPrograms(): void {
  for (const pid of running) killGroup(pid);
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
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
  environment: NodeJS.ProcessEnv = {},
): Promise<Exit> {
  const shell = ['/bin/sh', '-c', 'eval "$_0"'];
  const argv = user === undefined ? shell : ['runuser', '-u', user, '--', ...shell];
  return runProgram(argv, timeoutMs, { ...environment, _0: commandLine });
}

export const stuckReason = (timeoutMs: number): string =>
  `${timeoutReason(timeoutMs)}; the check is stuck (check storage)`;

/** Runs a program in its own process group, so that a timeout also kills its children. */
export async function runProgram(
  argv: readonly string[],
  timeoutMs: number,
  environment: NodeJS.ProcessEnv = {},
): Promise<Exit> {
  const key = JSON.stringify([argv, environment]);
  const exit = await withDeadline(key, timeoutMs + killGraceMs, undefined, () =>
    run(argv, timeoutMs, environment, (pid) => groups.set(key, pid)).finally(() => groups.delete(key)),
  );
  if (exit !== undefined) return exit;
  // On a busy machine, an ordinary program can also be slow to exit.
  const group = groups.get(key);
  const isStuck = group !== undefined && isGroupStuck(group);
  return { code: undefined, why: isStuck ? stuckReason(timeoutMs) : timeoutReason(timeoutMs) };
}

function run(
  argv: readonly string[],
  timeoutMs: number,
  environment: NodeJS.ProcessEnv,
  started: (pid: number) => void,
): Promise<Exit> {
  const [program = '', ...rest] = argv;
  return new Promise((resolve) => {
    const child = spawn(program, rest, {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...environment },
    });
    const { pid } = child;
    if (pid !== undefined) {
      running.add(pid);
      started(pid);
    }
    let isLate = false;
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name].setEncoding('utf8').on('data', (part: string) => {
        output[name] = (output[name] + part).slice(-outputMax);
      });
    const timer = setTimeout(() => {
      isLate = true;
      if (pid !== undefined) killGroup(pid);
    }, timeoutMs);
    child.once('error', (error) => {
      clearTimeout(timer);
      resolve({ code: undefined, why: error.message });
    });
    child.once('exit', (code, signal) => {
      clearTimeout(timer);
      if (pid !== undefined) running.delete(pid);
      const ending = code === null ? `killed by ${signal ?? 'a signal'}` : `exit code ${code}`;
      const finish = (): void => {
        const last = (output.stderr.trim() || output.stdout.trim()).split('\n').at(-1)?.slice(0, lineMax) ?? '';
        resolve({
          code: isLate || code === null ? undefined : code,
          why: `${isLate ? timeoutReason(timeoutMs) : ending}${last === '' ? '' : `: ${last}`}`,
          lastLine: last,
        });
      };
      if (isLate && pid !== undefined) void groupGone(pid).then(finish);
      else if (code === 0) finish();
      else {
        child.once('close', finish);
        setTimeout(finish, drainMs);
      }
    });
  });
}
