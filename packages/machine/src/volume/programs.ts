/** Runs the programs that prepare a volume, and reads the optional files of /proc and /sys. */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { runFileSync } from '../system/run-file.ts';

const searchPath = (): string => `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;
/** An error message is stored with the procedure. */
const messageLengthMax = 600;

export const isInstalled = (program: string): boolean =>
  searchPath()
    .split(':')
    .some((directory) => existsSync(`${directory}/${program}`));

export const attempt = (program: string, ...args: readonly string[]) => attemptWith({}, program, args);

export function attemptWith(variables: Readonly<Record<string, string>>, program: string, args: readonly string[]) {
  const env = { ...process.env, ...variables, PATH: searchPath(), LC_ALL: 'C' };
  const { status, stdout, stderr, error } = runFileSync(program, args, { env, input: '' });
  const reason = error?.message ?? [...stderr.matchAll(/ocf-exit-reason:(.+)/g)].at(-1)?.[1];
  const message = reason ?? `${stderr}${stdout}`.trim().slice(0, messageLengthMax);
  return { isOk: status === 0, stdout, message };
}

/** Returns the program's output. @throws Error with its message. */
export function run(program: string, ...args: readonly string[]): string {
  const { isOk, stdout, message } = attempt(program, ...args);
  if (!isOk) throw new Error(`${program} failed: ${message}`);
  return stdout;
}

/** Processes exit, and files disappear, while they are inspected. */
export function ifPresent<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOENT', 'ENOTDIR', 'ESRCH', 'EACCES'].includes(code)) return undefined;
    throw error;
  }
}
