import { chmodSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { run, tryRun } from '../lab/command.ts';
import { root } from './repository.ts';

/** The build takes seconds, or minutes on a busy host. */
const timeoutMs = 300_000;

let building: Promise<string> | undefined;

/**
 * Bundles the programs into dist/, like `npm run build`, and returns the directory of the executables. If `LAB_PROGRAMS`
 * names that directory, or this process has built it, it is left alone: a build deletes it first, and a cluster may be using it.
 */
export async function buildPrograms(): Promise<string> {
  const programs = join(root, 'dist', 'bin');
  if (process.env['LAB_PROGRAMS'] === programs) return programs;
  const rolldown = join(root, 'node_modules', '.bin', 'rolldown');
  await (building ??= run([rolldown, '-c', join(root, 'rolldown.config.ts')], { timeoutMs }));
  return programs;
}

/** Test files run concurrently, so each package is built elsewhere and then moved into dist/ in one step. */
async function packed(name: 'debian' | 'rpm' | 'names', ...options: readonly string[]): Promise<string> {
  const out = mkdtempSync(join(root, 'dist', 'package-'));
  try {
    const script = join(root, 'packaging', `${name}.ts`);
    const built = (await run([process.execPath, script, '--quick', '--out', out, ...options], { timeoutMs })).trim();
    const path = join(root, 'dist', basename(built));
    renameSync(built, path);
    return path;
  } finally {
    rmSync(out, { recursive: true });
  }
}

/** Packages the output of `buildPrograms`, like `npm run package` but uncompressed, and returns the package's path. */
export const buildDebianPackage = (...options: readonly string[]): Promise<string> => packed('debian', ...options);

/** Builds the Debian package with Pacemaker's command names. */
export const buildNamesPackage = (): Promise<string> => packed('names', 'debian');

/** Builds the RPM, like `npm run package:rpm`. */
export const buildRpm = (): Promise<string> => packed('rpm');

/** The commit of the latest release, 0.9.0. */
const released = '7ca23e7e';

/** The commit of the release before that, which this one must refuse. */
export const beforeReleased = 'b78b0953';

/** Where the tests that need root keep what is slow to build and does not change. */
export const labCache = '/var/cache/systole-lab';

/** Why the latest release cannot be built, or undefined if it can. A shallow clone may not have it. */
export const withoutRelease = async (): Promise<string | undefined> =>
  (await tryRun(['git', '-C', root, 'cat-file', '-e', `${released}^{commit}`])).code === 0
    ? undefined
    : `this clone does not have the commit ${released}`;

export interface Release {
  /** The directory of the executables. */
  readonly programs: string;
  readonly debianPackage: string;
}

/** Builds in a clone, because the package's version comes from the commit's time. */
const buildRelease = `
git clone --quiet --shared --no-checkout "$1" "$3"
cd "$3"
git checkout --quiet "$2"
npm ci --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel=error
"$4" node_modules/.bin/rolldown -c
mv "$("$4" packaging/debian.ts --quick)" released.deb
rm -rf .git
`;

/** Builds a release with its own dependencies and packaging scripts, unless it is in the cache. */
export async function buildReleased(commit = released): Promise<Release> {
  const directory = join(labCache, commit);
  if (!existsSync(directory)) {
    mkdirSync(labCache, { recursive: true });
    const work = mkdtempSync(`${directory}-`);
    try {
      chmodSync(work, 0o755);
      await run(['sh', '-ec', buildRelease, 'sh', root, commit, work, process.execPath], { timeoutMs });
      if (!existsSync(directory)) renameSync(work, directory); // another test file may have been faster
    } finally {
      rmSync(work, { recursive: true, force: true });
    }
  }
  return { programs: join(directory, 'dist', 'bin'), debianPackage: join(directory, 'released.deb') };
}

export interface Version extends Release {
  /** The directory with its sources and documentation. */
  readonly checkout: string;
}

let workingTree: Version | undefined;

/** Builds a commit, or by default the working tree, which a process builds only once. */
export async function buildVersion(commit?: string): Promise<Version> {
  if (commit !== undefined) return { ...(await buildReleased(commit)), checkout: join(labCache, commit) };
  workingTree ??= { programs: await buildPrograms(), debianPackage: await buildDebianPackage(), checkout: root };
  return workingTree;
}

/** Builds a copy of the sources. @returns the directory of its programs. */
export async function buildCopy(folder: string): Promise<string> {
  await run(['sh', '-c', 'cd "$0" && exec node_modules/.bin/rolldown -c', folder], { timeoutMs: timeoutMs });
  return join(folder, 'dist', 'bin');
}
