/** Node.js and koffi's native module for a package's architecture. Those of another architecture come from the npm registry. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { manifestVersion } from './version.ts';

const modules = join(import.meta.dirname, '..', 'node_modules');

/** The architectures that have official Node.js builds, with the names that packages use. */
export const architectures = [
  { node: 'x64', debian: 'amd64', rpm: 'x86_64' },
  { node: 'arm64', debian: 'arm64', rpm: 'aarch64' },
] as const;

export type Architecture = (typeof architectures)[number];

export function architectureNamed(name: string = process.arch): Architecture {
  const found = architectures.find((names) => Object.values<string>(names).includes(name));
  if (found === undefined) throw new Error(`cannot build packages for "${name}"; use amd64 or arm64`);
  return found;
}

export interface Runtime {
  /** The directory that contains `bin/node` and Node.js's LICENSE. */
  readonly node: string;
  /** The npm package with koffi's native module. */
  readonly koffi: string;
}

export function runtimeFor({ node: name }: Architecture): Runtime {
  const [node, koffi] = [`node-linux-${name}`, `@koromix/koffi-linux-${name}`];
  if (name !== process.arch)
    return {
      node: download(node, process.versions.node),
      koffi: download(koffi, manifestVersion(join(modules, 'koffi'))),
    };
  // The npm package `node` has only a hard link to the program, and `npm version` prunes the nested package.
  const own = dirname(dirname(realpathSync(process.execPath)));
  const installed = [join(own, 'node_modules', node), own].find((directory) => existsSync(join(directory, 'LICENSE')));
  return { node: installed ?? download(node, process.versions.node), koffi: join(modules, koffi) };
}

/** Unpacks an npm package into a cache, and returns its directory. npm verifies the registry's checksum. */
function download(name: string, version: string): string {
  const cache = join(modules, '.cache', 'systole');
  const directory = join(cache, `${name.replace('/', '-')}-${version}`);
  if (existsSync(directory)) return directory;
  mkdirSync(cache, { recursive: true });
  const work = mkdtempSync(join(cache, 'download-'));
  try {
    const archive = execFileSync('npm', ['pack', '--loglevel=error', `${name}@${version}`], {
      cwd: work,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    execFileSync('tar', ['--extract', '--no-same-owner', '--file', archive.trim()], { cwd: work });
    renameSync(join(work, 'package'), directory);
    return directory;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
