/** Runs programs for the lab, either to completion or in the background. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

export interface Finished {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly input?: string;
  readonly timeoutMs?: number;
  readonly environment?: NodeJS.ProcessEnv;
  /** Terminates the program. */
  readonly signal?: AbortSignal;
}

/** Runs a program to completion, whatever its exit status. */
export function tryRun(argv: readonly string[], options: RunOptions = {}): Promise<Finished> {
  const [program = '', ...rest] = argv;
  const timeout = options.timeoutMs ?? 60_000;
  return new Promise((resolve) => {
    const child = execFile(
      program,
      rest,
      {
        timeout,
        maxBuffer: 64 * 1024 * 1024,
        env: options.environment ?? process.env,
        signal: options.signal,
      },
      (error, stdout, stderr) => {
        const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 255;
        const text = error !== null && stderr === '' ? error.message : stderr;
        resolve({
          code,
          stdout,
          stderr: error?.killed === true ? `${text}\ntimed out after ${timeout / 1000} s` : text,
        });
      },
    );
    child.stdin?.on('error', () => undefined); // a program that reads no input may exit before it is written
    child.stdin?.end(options.input ?? '');
  });
}

/** @throws Error with the program's output if its exit status is not 0. */
export async function run(argv: readonly string[], options: RunOptions = {}): Promise<string> {
  const { code, stdout, stderr } = await tryRun(argv, options);
  if (code !== 0) throw new Error(`${argv.join(' ')} exited with ${code}: ${stderr}${stdout}`);
  return stdout;
}

export interface Background {
  readonly process: ChildProcess;
  /** Resolves when the program has exited. */
  readonly ended: Promise<{ readonly code: number | null; readonly signal: NodeJS.Signals | null }>;
}

let isDetached = false;

/** From now on, `start` gives each program a session of its own, so that a Ctrl-C on the terminal does not reach it. */
export function detachPrograms(): void {
  isDetached = true;
}

/** Starts a program that dies with this process, and passes each line of its output to a callback. */
export function start(
  argv: readonly string[],
  onLine: (line: string, stream: 'stdout' | 'stderr') => void,
  environment: NodeJS.ProcessEnv = process.env,
  stdin: 'ignore' | 'pipe' = 'ignore',
): Background {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...argv], {
    stdio: [stdin, 'pipe', 'pipe'],
    env: environment,
    detached: isDetached,
  });
  child.stdin?.on('error', () => undefined); // the program may exit before it has read its input
  for (const stream of ['stdout', 'stderr'] as const) {
    createInterface({ input: child[stream] as Readable }).on('line', (line) => onLine(line, stream));
  }
  const ended = new Promise<{ code: number | null; signal: NodeJS.Signals | null }>((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => resolve({ code, signal }));
  });
  return { process: child, ended };
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Polls every `everyMs` until the result is neither undefined nor false. @throws Error on timeout. */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = 30_000,
  everyMs = 50,
): Promise<T> {
  const end = performance.now() + timeoutMs;
  for (;;) {
    const answer = await ask();
    if (answer !== undefined && answer !== false) return answer;
    if (performance.now() > end) throw new Error(`timed out after ${timeoutMs} ms waiting until: ${what}`);
    await sleep(everyMs);
  }
}
