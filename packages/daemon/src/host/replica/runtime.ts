/**
 * What replicas of bundles get of their host, so that an image needs neither Node nor a fitting libc: Node with its libraries, and
 * this release's programs. It is a copy, made once for all containers of the host, whichever way Systole was installed. So an upgrade
 * changes nothing under a container that runs.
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
import { bootId } from '@systole/linux/system/boot';

/** Files and folders of the host, by their place in the runtime. */
type Sources = ReadonlyMap<string, string>;

export interface Runtime {
  readonly folder: string;
  /** What is mounted into it and not copied: the sources of a checkout. */
  readonly mounted: Sources;
}

/** A runtime that no container uses is kept so long: its first may be about to start. */
const unusedMs = 10 * 60_000;

/** `runtimes`: the folder for them. `packages`: that of the installed programs. */
export function provideRuntime(runtimes: string, packages: string): Runtime {
  const root = dirname(packages);
  const below = (places: readonly string[]): Sources =>
    new Map(places.map((place) => [place, join(root, place)] as const).filter(([, path]) => existsSync(path)));
  const isBuilt = existsSync(join(packages, 'daemon/src/replica.js'));
  const mounted = below(isBuilt ? [] : ['packages', 'node_modules']);
  const copied = new Map([
    ...nodeFiles(),
    ...['init', 'node'].map((name) => [name, join(packages, 'daemon/container', name)] as const),
    ...below(isBuilt ? ['package.json', 'packages', 'node_modules/koffi', 'node_modules/@koromix'] : []),
  ]);
  const folder = join(runtimes, nameFor(copied));
  mkdirSync(runtimes, { recursive: true, mode: 0o700 });
  removeUnused(runtimes, basename(folder));
  if (!existsSync(folder)) assemble(folder, copied, mounted);
  return { folder, mounted };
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

/** Another one after an upgrade; and after a boot, since the copy is not flushed to the disk. */
function nameFor(sources: Sources): string {
  const versions = [...sources.values()].map((path) => `${path} ${statSync(path).ctimeMs}`);
  return createHash('sha256')
    .update([bootId(), ...versions].join('\n'))
    .digest('hex')
    .slice(0, 16);
}

/** It is there whole or not at all. */
function assemble(folder: string, copied: Sources, mounted: Sources): void {
  const draft = mkdtempSync(`${folder}.`);
  try {
    const how = { recursive: true, verbatimSymlinks: true, mode: constants.COPYFILE_FICLONE };
    for (const [place, source] of copied) cpSync(realpathSync(source), join(draft, place), how);
    for (const place of mounted.keys()) mkdirSync(join(draft, place));
    chmodSync(draft, 0o755);
    renameSync(draft, folder);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    // Another replica has started at the same time.
    if (!existsSync(folder)) throw error;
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
  try {
    return readFileSync(`/proc/${pid}/mountinfo`, 'latin1');
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) return ''; // it has ended
    throw error;
  }
}
