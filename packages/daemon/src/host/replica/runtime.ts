/**
 * The runtime that the host mounts into bundle replicas, so that an image needs neither Node nor a compatible libc. It
 * contains Node, its libraries and this release's programs. It is a copy, shared by all containers on the host, so an
 * upgrade does not change files under a running container.
 */
import { createHash } from 'node:crypto';
import {
  constants,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  chmodSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';
import process from 'node:process';
import { ignoringCodes } from '@systole/kernel';
import { nativeModulesOf } from '@systole/linux/native/native-modules';
import { bootId } from '@systole/linux/system/boot';

/** Maps paths in the runtime to their sources on the host. */
type Sources = ReadonlyMap<string, string>;

export interface Runtime {
  readonly directory: string;
  /** Paths that are mounted instead of copied, when running from a source checkout. */
  readonly mounted: Sources;
}

/** An unused runtime is kept this long, because its first container may be about to start. */
const unusedMs = 10 * 60_000;

/** `runtimes` is the directory that holds the runtimes, and `packages` that of the installed programs. */
export function provideRuntime(runtimes: string, packages: string): Runtime {
  const root = dirname(packages);
  const below = (places: readonly string[]): Sources =>
    new Map(places.map((place) => [place, join(root, place)] as const));
  const builtProgram = join(packages, 'daemon/src/replica.js');
  const isBuilt = existsSync(builtProgram);
  const mounted = below(isBuilt ? [] : ['packages', 'node_modules']);
  const copied = new Map([
    ...nodeFiles(),
    ...['init', 'node'].map((name) => [name, join(packages, 'daemon/container', name)] as const),
    ...(isBuilt ? [...below(['package.json', 'packages']), ...nativeModulesOf(builtProgram)] : []),
  ]);
  const directory = join(runtimes, nameFor(copied));
  mkdirSync(runtimes, { recursive: true, mode: 0o700 });
  removeUnused(runtimes, basename(directory));
  if (!existsSync(directory)) assemble(directory, copied, mounted);
  return { directory, mounted };
}

function nodeFiles(): Sources {
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] };
  const libraries = sharedObjects.filter((path) => isAbsolute(path) && basename(path).includes('.so'));
  const placeOf = (name: string): string => (/^ld(?:-|64\.)/u.test(name) ? 'lib/loader' : `lib/${name}`);
  return new Map([
    ['lib/node', process.execPath],
    ...libraries.map((path) => [placeOf(basename(path)), path] as const),
  ]);
}

/** The name changes after an upgrade, and after a reboot, because the copy is not flushed to disk. */
function nameFor(sources: Sources): string {
  const versions = [...sources.values()].map((path) => `${path} ${statSync(path).ctimeMs}`);
  return createHash('sha256')
    .update([bootId(), ...versions].join('\n'))
    .digest('hex')
    .slice(0, 16);
}

/** Creates the runtime atomically. */
function assemble(directory: string, copied: Sources, mounted: Sources): void {
  const draft = mkdtempSync(`${directory}.`);
  try {
    const how = { recursive: true, verbatimSymlinks: true, mode: constants.COPYFILE_FICLONE };
    for (const [place, source] of copied) cpSync(realpathSync(source), join(draft, place), how);
    for (const place of mounted.keys()) mkdirSync(join(draft, place));
    chmodSync(draft, 0o755);
    renameSync(draft, directory);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    // Another replica may have created it concurrently.
    if (!existsSync(directory)) throw error;
  }
}

function removeUnused(runtimes: string, wanted: string): void {
  const isOld = (name: string): boolean =>
    (statSync(join(runtimes, name), { throwIfNoEntry: false })?.mtimeMs ?? 0) < Date.now() - unusedMs;
  let unused = readdirSync(runtimes).filter((name) => name !== wanted && isOld(name));
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/u.test(name))) {
    if (unused.length === 0) return;
    const mounts = mountsOf(pid);
    unused = unused.filter((name) => !mounts.includes(name));
  }
  for (const name of unused) rmSync(join(runtimes, name), { recursive: true, force: true });
}

function mountsOf(pid: string): string {
  return ignoringCodes(['ENOENT', 'ESRCH', 'EINVAL'], () => readFileSync(`/proc/${pid}/mountinfo`, 'latin1')) ?? ''; // the process has exited
}
