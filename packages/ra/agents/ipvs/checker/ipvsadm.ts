/** Reads and changes the kernel's table through ipvsadm. */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { parseTable, type Table } from './table.ts';

const timeoutMs = 10_000;
const outputBytesMax = 64 * 1024 * 1024;
/** The search for refused commands ends once it has exceeded both limits, as when the kernel refuses most of a large ruleset. */
const runsMax = 300;
const searchMs = 8000;

/** @throws Error if ipvsadm fails. */
export async function readTable(): Promise<Table> {
  const options = { timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: outputBytesMax } as const;
  return parseTable((await promisify(execFile)('ipvsadm', ['-S', '-n'], options)).stdout);
}

export interface Refusal {
  readonly command: string;
  readonly reason: string;
}

export const describeRefusal = ({ command, reason }: Refusal): string => `ipvsadm refused "${command}": ${reason}`;

/** Runs a batch of commands, and returns the error messages. */
export type RunBatch = (commands: readonly string[]) => Promise<readonly string[]>;

/**
 * Applies all commands that the kernel accepts, and returns the others. `ipvsadm -R` does not name a refused line, and
 * exits at some kinds of error, so a batch that fails is split in halves. Repeating a command that succeeded is harmless.
 */
export async function applyCommands(all: readonly string[], run: RunBatch): Promise<readonly Refusal[]> {
  const refusals: Refusal[] = [];
  const deadline = performance.now() + searchMs;
  let runs = 0;
  async function apply(commands: readonly string[]): Promise<void> {
    runs += 1;
    const onlyDeletes = !commands.some((command) => /^-[Ee] /u.test(command));
    const reason = (await run(commands)).find(
      (message) => !message.endsWith('already exists') && !(onlyDeletes && message.startsWith('No such ')),
    );
    if (reason === undefined) return;
    if (commands.length === 1 || (runs >= runsMax && performance.now() > deadline) || reason === noAnswer) {
      for (const command of commands) refusals.push({ command, reason });
      return;
    }
    const half = Math.ceil(commands.length / 2);
    await apply(commands.slice(0, half));
    await apply(commands.slice(half));
  }
  if (all.length > 0) await apply(all);
  return refusals;
}

const noAnswer = `no answer in ${timeoutMs} ms`;

interface Started {
  readonly child: ChildProcessWithoutNullStreams;
  readonly messages: Promise<readonly string[]>;
}

/** Passes each batch to a new `ipvsadm -R`, or to another program that reads the same commands. */
export class Restorer {
  readonly #program: readonly string[] | undefined;
  #waiting: Started | undefined;

  constructor(program?: readonly string[]) {
    this.#program = program;
  }

  /** Starts the process for the next batch in advance, so that removing a dead server does not wait for that. */
  prepare(): void {
    this.#waiting ??= this.#start();
  }

  readonly run: RunBatch = (commands) => {
    const { child, messages } = this.#waiting ?? this.#start();
    this.#waiting = undefined;
    child.stdin.end(`${commands.join('\n')}\n`);
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        child.kill('SIGKILL');
        resolve([noAnswer]);
      }, timeoutMs);
      void messages.then(resolve).finally(() => clearTimeout(timer));
    });
  };

  #start(): Started {
    const [program = '', ...args] = this.#program ?? ['ipvsadm', '-R'];
    const child = spawn(program, args);
    child.stdin.on('error', () => undefined); // the output and the exit status are more informative
    let output = '';
    child.stderr.setEncoding('utf8').on('data', (part: string) => (output += part));
    // ipvsadm exits with 0 even if it skips a line, so any output of it is an error.
    child.stdout.setEncoding('utf8').on('data', (part: string) => (output += this.#program === undefined ? part : ''));
    const messages = new Promise<readonly string[]>((resolve) => {
      const finish = (failure: readonly string[]): void => {
        if (this.#waiting?.child === child) this.#waiting = undefined;
        resolve([...output.split('\n').filter((line) => line.trim() !== ''), ...failure]);
      };
      child.once('error', (error) => finish([error.message]));
      child.once('close', (code, signal) => finish(code === 0 ? [] : [`exit status ${code ?? signal}`]));
    });
    return { child, messages };
  }
}
