/** Runs the backup tools and the temporary servers. Secrets go into the environment, because other users can see arguments. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';

export interface RunOptions {
  readonly user?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  readonly cwd?: string;
  /** The program gets a network namespace without any interface. */
  readonly isIsolated?: boolean;
  /** The program finds these directories empty, and its writes to them are discarded. */
  readonly hidden?: readonly string[];
  /** The program continues after this process has exited. */
  readonly isDetached?: boolean;
}

export interface Started {
  readonly child: ChildProcessWithoutNullStreams;
  /** Rejects unless the program exits with 0. The error's `details.status` is its exit status. */
  readonly done: Promise<void>;
}

const errorBytesMax = 4096;
const causeLengthMax = 300;
const notFoundStatus = 127;
const pollMs = 100;
const mebibyte = 2 ** 20;

function causeIn(output: string): string {
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  const index = lines.findIndex((one) => /\b(?:fatal|error)\b/iu.test(one));
  const line = lines.at(index) ?? 'no message';
  // A line that ends with a colon introduces the cause.
  const next = index >= 0 && line.endsWith(':') ? (lines[index + 1] ?? '') : '';
  return `${line.trim()} ${next.trim()}`.trimEnd().slice(0, causeLengthMax);
}

export function start(argv: readonly string[], options: RunOptions = {}): Started {
  const { user, env, cwd = '/', isIsolated, isDetached, hidden = [] } = options;
  const { PATH = '/usr/sbin:/usr/bin:/sbin:/bin', SSL_CERT_FILE } = process.env;
  const [program = '', ...args] = [
    ...(isIsolated === true ? ['unshare', '--net'] : []),
    ...hidden.flatMap((path) => [
      'unshare',
      '--mount',
      'sh',
      '-ec',
      'mount -t tmpfs -o mode=777 hidden "$0"; exec "$@"',
      path,
    ]),
    ...(user === undefined
      ? ['setpriv']
      : ['sh', '-c', 'exec setpriv --reuid "$0" --regid "$(id -g "$0")" --init-groups "$@"', user]),
    ...(isDetached === true ? [] : ['--pdeathsig', 'TERM']),
    '--',
    'env',
    ...argv,
  ];
  const child = spawn(program, args, {
    cwd,
    detached: isDetached === true,
    env: { PATH, SSL_CERT_FILE, LC_ALL: 'C', TZ: 'UTC', ...env },
  });
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (errors = (errors + chunk).slice(-errorBytesMax)));
  // The exit status reports a program that has stopped reading.
  child.stdin.on('error', () => undefined);
  const done = new Promise<void>((resolve, reject) => {
    child.on('error', reject).on('close', (status, signal) => {
      if (status === 0) return resolve();
      const cause = status === notFoundStatus ? 'is not installed' : `failed: ${signal ?? causeIn(errors)}`;
      reject(new SystoleError('failed', `${argv[0]} ${cause}`, { details: { status } }));
    });
  });
  // The caller may still be waiting for another program.
  done.catch(() => undefined);
  return { child, done };
}

/** Returns the output. @throws SystoleError if the program fails. */
export async function run(argv: readonly string[], options: RunOptions = {}): Promise<string> {
  const { child, done } = start(argv, options);
  child.stdin.end(options.input ?? '');
  const [output] = await Promise.all([text(child.stdout), done]);
  return output;
}

export const exitStatusOf = (error: unknown): unknown =>
  error instanceof SystoleError ? error.details['status'] : undefined;

/** The tools have one exit status for nearly all errors. A lack of room or a missing program is known not to concern the location. */
export const mayBeDamage = (error: unknown): boolean =>
  !(error instanceof SystoleError && error.code === 'refused') && exitStatusOf(error) !== notFoundStatus;

/** Connects two programs. If the first one fails, the second is killed before it can take the partial stream for a whole one. */
export async function pipe(producer: Started, consumer: Started): Promise<void> {
  producer.child.stdin.end();
  producer.child.stdout.pipe(consumer.child.stdin, { end: false });
  try {
    await Promise.all([producer.done.then(() => consumer.child.stdin.end()), consumer.done]);
  } catch (error) {
    producer.child.stdout.destroy();
    for (const { child } of [producer, consumer]) child.kill('SIGKILL');
    await Promise.allSettled([producer.done, consumer.done]);
    throw error;
  }
}

/** A temporary server. Disposing of it shuts it down cleanly, unless it was released. */
export interface Server extends AsyncDisposable {
  readonly release: () => void;
}

interface ServerOptions extends RunOptions {
  /** The file for its output. */
  readonly log: string;
  readonly isReady: () => Promise<boolean> | boolean;
  readonly stopSignal: NodeJS.Signals;
}

/** Waits for as long as its recovery takes. @throws SystoleError if it exits. */
export async function startServer(argv: readonly string[], options: ServerOptions): Promise<Server> {
  const { log, isReady, stopSignal, user } = options;
  const { child, done } = start(['sh', '-c', 'exec "$@" </dev/null >>"$0" 2>&1', log, ...argv], options);
  const hasExited = (): boolean => child.exitCode !== null || child.signalCode !== null;
  const failure = async (): Promise<SystoleError> => {
    const output = await run(['tail', '-n', '20', log], { ...(user !== undefined && { user }) });
    return new SystoleError('failed', `the restored server has failed: ${causeIn(output)}`);
  };
  child.stdout.resume();
  while (!(await isReady())) {
    if (hasExited()) throw await failure();
    await sleep(pollMs);
  }
  let isReleased = false;
  return {
    release: () => {
      isReleased = true;
      child.stdin.destroy();
      child.unref();
    },
    [Symbol.asyncDispose]: async () => {
      if (isReleased) return;
      child.kill(stopSignal);
      await done.catch(async () => Promise.reject(await failure()));
    },
  };
}

export const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));

/** A restore must not fill the disk of a running service, so it leaves room for half as much again, and a margin. */
export function needRoom(directory: string, bytes: number): void {
  const { bavail, bsize } = statfsSync(nearestExisting(directory));
  const [free, needed] = [bavail * bsize, bytes * 1.5 + 256 * mebibyte];
  if (free < needed)
    throw new SystoleError(
      'refused',
      `the restore needs ${Math.ceil(needed / mebibyte)} MiB for ${directory}, but only ${Math.floor(free / mebibyte)} MiB are free`,
    );
}
