/**
 * Finds out whether a path is on storage that can hang while the rest of the machine works, such as NFS or a SAN volume,
 * without touching that storage. Only the root file system, the one with this program, and those in memory are trusted.
 */
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';

const inMemory: ReadonlySet<string> = new Set(['tmpfs', 'ramfs', 'devtmpfs', 'proc', 'sysfs', 'cgroup', 'cgroup2']);
/** A burst of operations reads the mount table and resolves each path only once. */
const cacheMs = 200;
/** The kernel's limit. */
const symlinksMax = 40;

export interface Mount {
  /** `MAJOR:MINOR`. */
  readonly device: string;
  /** The directory of the file system that is mounted. It differs from `/` for a bind mount. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
}

const unescaped = (path: string): string =>
  path.replaceAll(/\\(\d{3})/gu, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));

/** Parses `/proc/self/mountinfo`. A later mount hides an earlier one on the same directory. */
export const parseMounts = (mountinfo: string): readonly Mount[] =>
  mountinfo.split('\n').flatMap((line) => {
    const [, device = '', root = '', point, type = ''] = /^\S+ \S+ (\S+) (\S+) (\S+) .*? - (\S+)/u.exec(line) ?? [];
    return point === undefined ? [] : [{ device, root: unescaped(root), point: unescaped(point), type }];
  });

/** The mount points of all other storage, given the contents of `/proc/self/mountinfo`. */
export function separateMounts(mountinfo: string, program = process.execPath): ReadonlySet<string> {
  const mounts = parseMounts(mountinfo);
  const ofProgram = mounts.filter(({ point }) => program.startsWith(`${point}/`));
  const trusted = new Set([...mounts.filter(({ point }) => point === '/'), ...ofProgram].map(({ device }) => device));
  return new Set(
    mounts.filter(({ device, type }) => !trusted.has(device) && !inMemory.has(type)).map(({ point }) => point),
  );
}

/** Follows `path` and its symbolic links, and returns the first of `mounts` that it would enter. */
export function firstMountOn(path: string, mounts: ReadonlySet<string>): string | undefined {
  let reached = '/';
  let remaining = resolve(path).split('/');
  for (let symlinks = 0; remaining.length > 0 && symlinks <= symlinksMax && mounts.size > 0;) {
    const next = join(reached, remaining.shift() ?? '');
    if (mounts.has(next)) return next;
    const kind = kindOf(next);
    if (kind === undefined) return undefined;
    if (kind === 'other') reached = next;
    else {
      symlinks += 1;
      if (kind.target.startsWith('/')) reached = '/';
      remaining = [...kind.target.split('/'), ...remaining];
    }
  }
  return undefined;
}

function kindOf(path: string): { readonly target: string } | 'other' | undefined {
  try {
    const stat = lstatSync(path, { throwIfNoEntry: false });
    return stat && (stat.isSymbolicLink() ? { target: readlinkSync(path) } : 'other');
  } catch {
    return undefined; // the caller's own access fails in the same way, without blocking
  }
}

let cache = {
  until: -Infinity,
  mounts: new Set() as ReadonlySet<string>,
  paths: new Map<string, string | undefined>(),
};

/** The mount point of the separate storage that an access to `path` would wait for, if there is any. */
export function separateStorageOf(path: string): string | undefined {
  if (performance.now() > cache.until)
    cache = { until: performance.now() + cacheMs, mounts: readMounts(), paths: new Map() };
  if (!cache.paths.has(path)) cache.paths.set(path, firstMountOn(path, cache.mounts));
  return cache.paths.get(path);
}

function readMounts(): ReadonlySet<string> {
  try {
    return separateMounts(readFileSync('/proc/self/mountinfo', 'utf8'));
  } catch {
    return cache.mounts; // too many open files: the last table is the best that is known
  }
}
