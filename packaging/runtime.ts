/** The native programs of a package: a Node.js executable, and koffi's module for the same architecture. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { type ElfFile, readElf } from './elf.ts';
import { manifestVersion } from './version.ts';

const modules = join(import.meta.dirname, '..', 'node_modules');

/** The architectures that have official Node.js builds, with the names that packages use. */
const architectures = [
  { machine: 'Advanced Micro Devices X86-64', node: 'x64', debian: 'amd64', rpm: 'x86_64' },
  { machine: 'AArch64', node: 'arm64', debian: 'arm64', rpm: 'aarch64' },
] as const;

export interface Runtime {
  readonly architecture: (typeof architectures)[number];
  /** The Node.js executable. */
  readonly node: string;
  /** The npm package with koffi's native module. */
  readonly koffi: string;
  /** What the two need from the system. */
  readonly files: readonly ElfFile[];
}

export function runtimeOf(node: string): Runtime {
  const executable = readElf(node);
  const architecture = architectures.find(({ machine }) => machine === executable.machine);
  if (architecture === undefined)
    throw new Error(`${node} is built for ${executable.machine}; use Node.js for x86-64 or ARM64`);
  const name = `@koromix/koffi-linux-${architecture.node}`;
  const koffi =
    architecture.node === process.arch ? join(modules, name) : download(name, manifestVersion(join(modules, 'koffi')));
  return {
    architecture,
    node,
    koffi,
    files: [executable, readElf(join(koffi, `linux_${architecture.node}/koffi.node`))],
  };
}

/** Unpacks an npm package into a cache, and returns its directory. npm verifies the registry's checksum. */
export function download(name: string, version: string): string {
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
