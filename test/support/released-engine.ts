/** Loads the policy engine of an earlier release, for comparisons with the current one. */
import type { Cib } from '@systole/cib';
import * as pe from '@systole/pe';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { root } from './repository.ts';

export interface Engine extends Pick<typeof pe, 'applyTransition' | 'inject'> {
  schedule(this: void, cib: Cib, options: { readonly now: number }): pe.Decision;
}

export const currentEngine: Engine = pe;

/** The commit of release 0.9.0. */
export const releasedEngine = '7ca23e7e';

/** The engine gets its own versions of the packages and libraries that it imports. */
const extract = `
git -C "$1" archive --output "$3/source.tar" "$2" package.json package-lock.json packages
cd "$3"
tar -xf source.tar
npm ci --workspace packages/pe --omit=dev --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel=error
`;

/** The path of an engine's module. A commit is extracted from the Git history into a directory that is removed on exit. */
export function engineModule(commitOrPath: string): string {
  if (/\.m?[jt]s$/u.test(commitOrPath)) return commitOrPath;
  const directory = mkdtempSync(join(tmpdir(), 'systole-engine-'));
  process.once('exit', () => rmSync(directory, { recursive: true }));
  try {
    execFileSync('sh', ['-ec', extract, 'sh', root, commitOrPath, directory]);
  } catch (error) {
    throw new Error(`Cannot install commit ${commitOrPath}. In a shallow clone, run: git fetch --unshallow`, {
      cause: error,
    });
  }
  return join(directory, 'packages/pe/src/index.ts');
}

export const loadEngine = async (path: string): Promise<Engine> => (await import(pathToFileURL(path).href)) as Engine;
