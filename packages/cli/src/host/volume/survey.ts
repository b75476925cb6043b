/** Reports whether this machine can hold a copy of a volume, and what the service's directories contain. It changes nothing. */
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, statfsSync, statSync } from 'node:fs';
import { release } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { DirectoryFacts, StorageSurvey, StorageSurveyRequest } from '@systole/api';
import { defined } from '@systole/kernel';
import { attachedDisks, inspectDisk, spareDisks } from './disks.ts';
import { attempt, ifPresent, isInstalled } from './programs.ts';
import { mounts, type OpenFile, openFiles, writersOf } from './usage.ts';

/** The daemon ends an inspection after 30 s. */
const walkMs = 10_000;

const packages = { drbdadm: 'drbd-utils', 'mkfs.ext4': 'e2fsprogs', wipefs: 'util-linux' };

export function surveyStorage({ directories, disks, findsSpares }: StorageSurveyRequest): StorageSurvey {
  const files = openFiles();
  const hasModule = existsSync('/proc/drbd') || attempt('modprobe', '--dry-run', 'drbd').isOk;
  const resources = [
    '/etc/drbd.conf',
    ...(ifPresent(() => readdirSync('/etc/drbd.d')) ?? []).map((name) => `/etc/drbd.d/${name}`),
  ]
    .filter((path) => ifPresent(() => statSync(path).isFile()))
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n');
  const numbers = (text: string, pattern: RegExp): readonly number[] =>
    [...text.matchAll(pattern)].map(([, number]) => Number(number));
  return {
    missing: [
      ...(hasModule ? [] : [`the kernel module drbd is missing for kernel ${release()}`]),
      ...Object.entries(packages).flatMap(([program, name]) =>
        isInstalled(program) ? [] : `the package ${name} is not installed`,
      ),
    ],
    disks: disks.map((path) => inspectDisk(path, files)),
    spares: findsSpares === true ? spareDisks(files) : [],
    attached: attachedDisks(),
    directories: directories.map((path) => inspectDirectory(path, files, walkMs / directories.length)),
    minors: numbers(`${readdirSync('/sys/class/block').join(' ')} ${resources}`, /\b(?:drbd|minor\s+)(\d+)/g),
    ports: numbers(resources, /\baddress\s[^;]*:(\d+)\s*;/g),
    users: accountsIn('/etc/passwd'),
    groups: accountsIn('/etc/group'),
  };
}

const accountsIn = (file: string): Readonly<Record<string, number>> =>
  Object.fromEntries(
    [...readFileSync(file, 'utf8').matchAll(/^([^:\n]+):[^:\n]*:(\d+):/gm)].map(([, name = '', id]) => [
      name,
      Number(id),
    ]),
  );

/** The directories above a path, from the top down, without the root. */
export const parentsOf = (path: string): readonly string[] =>
  dirname(path) === '/' ? [] : [...parentsOf(dirname(path)), dirname(path)];

export const isEmpty = (path: string): boolean => ifPresent(() => readdirSync(path).length) === 0;

export const isPrepared = (path: string): boolean => isEmpty(path) && (lstatSync(path).mode & 0o777) === 0;

export function freeBytes(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

function inspectDirectory(path: string, files: readonly OpenFile[], budgetMs: number): DirectoryFacts {
  const parents = parentsOf(path).filter((one) => existsSync(one));
  const nearest = parents.at(-1) ?? '/';
  const real = ifPresent(() => realpathSync(path)) ?? join(realpathSync(nearest), relative(nearest, path));
  const found = ifPresent(() => lstatSync(path));
  const mount = mounts().find(({ point }) => point === path || point.startsWith(`${path}/`))?.point;
  const problem = (): string | undefined => {
    if (real !== path) return `leads through a symbolic link; specify ${real} instead`;
    if (found?.isDirectory() === false) return 'is not a directory';
    if (mount === path) return 'is a mount point; move the data into a subdirectory, and specify that';
    return mount && `contains the mount point ${mount}`;
  };
  return {
    path,
    exists: found !== undefined,
    ...contentsOf(path, budgetMs),
    writers: writersOf(path, files),
    parents: parents.map((one) => {
      const { mode, uid, gid } = statSync(one);
      return { path: one, mode: mode & 0o7777, uid, gid };
    }),
    freeBytes: freeBytes(nearest),
    ...defined({ problem: problem() }),
    isPrepared: isPrepared(path),
  };
}

/** Stops at the first file after its time is up. Names are bytes, because they need not be valid UTF-8. */
export function contentsOf(
  directory: string,
  budgetMs = Infinity,
): Pick<DirectoryFacts, 'files' | 'bytes' | 'modifiedAt' | 'uids' | 'gids'> {
  const end = performance.now() + budgetMs;
  const [uids, gids, inodes] = [new Set<number>(), new Set<number>(), new Set<number>()];
  let [files, bytes, modifiedAt] = [0, 0, 0];
  const pending = [Buffer.from(directory)];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const path = next;
    const found = ifPresent(() => lstatSync(path));
    if (found === undefined) continue;
    uids.add(found.uid);
    gids.add(found.gid);
    if (!inodes.has(found.ino)) bytes += found.blocks * 512;
    if (found.isDirectory()) {
      for (const name of ifPresent(() => readdirSync(path, 'buffer')) ?? [])
        pending.push(Buffer.concat([path, Buffer.from('/'), name]));
      continue;
    }
    if (found.nlink > 1) inodes.add(found.ino);
    files += 1;
    modifiedAt = Math.max(modifiedAt, Math.floor(found.mtimeMs));
    if (performance.now() > end) break;
  }
  return { files, bytes, modifiedAt, uids: [...uids], gids: [...gids] };
}
