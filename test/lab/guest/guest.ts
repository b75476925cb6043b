/**
 * Runs a test program in a guest with its own kernel (see `run`). The program reports its results as JSON lines of the
 * form `{"found": …, "value": …}`.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { root } from '../../support/repository.ts';

export interface Guest extends AsyncDisposable {
  /** Resolves with the value once the guest has reported this result. Rejects if the guest exits first. */
  found(what: string): Promise<unknown>;
  /** Resolves with the program's exit status when the guest has stopped, or with 125 if it was reset. */
  readonly ended: Promise<number | null>;
  /** All results reported so far. */
  readonly all: ReadonlyMap<string, unknown>;
  /** All output so far. */
  readonly text: () => string;
}

interface GuestOptions {
  readonly seconds: number;
  readonly disk?: string;
  readonly nodeOptions?: readonly string[];
}

/** `program` is the program's path in the checkout, followed by its arguments. */
export function startGuest(program: readonly string[], { seconds, disk, nodeOptions = [] }: GuestOptions): Guest {
  const [path = '', ...rest] = program;
  const options = ['-t', String(seconds), ...(disk === undefined ? [] : ['-d', disk])];
  const child = spawn(
    join(import.meta.dirname, 'run'),
    [...options, process.execPath, ...nodeOptions, join(root, path), ...rest],
    {
      stdio: ['ignore', 'pipe', 'pipe'],
    },
  );
  const said: string[] = [];
  const all = new Map<string, unknown>();
  const waiting = new Map<string, (value: unknown) => void>();
  const hear = (line: string): void => {
    said.push(line);
    if (!line.startsWith('{"found"')) return;
    const { found, value } = JSON.parse(line) as { readonly found: string; readonly value: unknown };
    all.set(found, value);
    waiting.get(found)?.(value);
  };
  for (const stream of [child.stdout, child.stderr]) createInterface({ input: stream }).on('line', hear);
  // Wait for `close` instead of `exit`, so that all output has been read.
  const ended = new Promise<number | null>((resolve) => child.once('close', (code) => resolve(code)));
  const text = (): string => said.join('\n');
  return {
    ended,
    all,
    text,
    found: (what) =>
      all.has(what)
        ? Promise.resolve(all.get(what))
        : new Promise((resolve, reject) => {
            waiting.set(what, resolve);
            void ended.then((code) => reject(new Error(`the guest ended (${code}) before "${what}":\n${text()}`)));
          }),
    [Symbol.asyncDispose]: async () => {
      if (child.exitCode === null) child.kill();
      await ended;
    },
  };
}
