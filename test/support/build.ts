import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run, tryRun } from '../lab/command.ts';
import { root } from './repository.ts';

/** The build takes seconds, or minutes on a busy host. */
const timeoutMs = 300_000;

/** Bundles the programs into dist/, like `npm run build`, and returns the directory of the executables. */
export async function buildPrograms(): Promise<string> {
  const rolldown = join(root, 'node_modules', '.bin', 'rolldown');
  await run([rolldown, '-c', join(root, 'rolldown.config.ts')], { timeoutMs: timeoutMs });
  return join(root, 'dist', 'bin');
}

const packed = async (format: 'debian' | 'rpm'): Promise<string> =>
  (await run([process.execPath, join(root, 'packaging', `${format}.ts`), '--quick'], { timeoutMs: timeoutMs })).trim();

/** Packages the output of `buildPrograms`, like `npm run package` but uncompressed, and returns the package's path. */
export const buildDebianPackage = (): Promise<string> => packed('debian');

/** Builds the RPM, like `npm run package:rpm`. */
export const buildRpm = (): Promise<string> => packed('rpm');

/** Whether the repository contains a commit. A shallow clone may not. */
export const isCommitHere = async (commit: string): Promise<boolean> =>
  (await tryRun(['git', '-C', root, 'cat-file', '-e', `${commit}^{commit}`])).code === 0;

/** Builds the programs of an earlier commit into `folder`, using the installed modules, and returns their directory. */
export async function buildReleased(commit: string, folder: string): Promise<string> {
  await run(['sh', '-c', 'git -C "$0" archive "$1" | tar -x -C "$2"', root, commit, folder]);
  const modules = join(folder, 'node_modules');
  mkdirSync(join(modules, '@systole'), { recursive: true });
  for (const name of readdirSync(join(root, 'node_modules'))) {
    if (name !== '@systole') symlinkSync(join(root, 'node_modules', name), join(modules, name));
  }
  for (const name of readdirSync(join(folder, 'packages'))) {
    symlinkSync(join(folder, 'packages', name), join(modules, '@systole', name));
    const own = join(root, 'packages', name, 'node_modules');
    if (existsSync(own)) cpSync(own, join(folder, 'packages', name, 'node_modules'), { recursive: true });
  }
  return buildCopy(folder);
}

/** Builds a copy of the sources. @returns the directory of its programs. */
export async function buildCopy(folder: string): Promise<string> {
  await run(['sh', '-c', 'cd "$0" && exec node_modules/.bin/rolldown -c', folder], { timeoutMs: timeoutMs });
  return join(folder, 'dist', 'bin');
}
