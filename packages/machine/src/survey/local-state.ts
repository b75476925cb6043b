/** Finds the directories in which a service keeps state, and the storage that they are on. A failover leaves local ones behind. */
import { lstat, opendir, readdir, readFile, readlink, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Installation } from '@systole/api';
import { ignoreCodes, resourcesUnit, serverUnitPrefix } from '@systole/kernel';
import { statOf } from '@systole/linux/processes/process-stat';
import { bootMounts } from '@systole/linux/system/boot-mounts';
import { isOpenForWriting } from '@systole/linux/system/open-files';
import { type Mount, parseMounts } from '@systole/linux/system/separate-storage';
import { type DataDirectory, isWithin } from '@systole/services/state/service-data';

export interface StateClues {
  /** Directories that are known to hold its state, such as Compose volumes. */
  readonly certain?: readonly string[];
  /** Directories that the service has declared for its state. They count even while they are empty. */
  readonly declared: readonly string[];
  /** Directories in which it may keep state. They count if they contain a file. */
  readonly likely: readonly string[];
  /** Directories that hold its program. Only those with a database file count. */
  readonly searched?: readonly string[];
  /** The home directories of its users. Only a database file counts, or a file of that user that has changed since the start. */
  readonly homes?: readonly { readonly path: string; readonly uid: number }[];
  readonly pids: readonly number[];
}

/** Packages name a service's directory after the service or its user. */
export const likelyState = (name: string, user = name): readonly string[] =>
  [name, name.replace(/-server$/, ''), user].flatMap((one) => [`/var/lib/${one}`, `/var/spool/${one}`]);

export interface Search {
  readonly counts: (path: string) => boolean;
  readonly mounts: readonly Mount[];
  /** The mount points of cluster resources. They are never opened, because that could make their unmount fail. */
  readonly managed: readonly string[];
  /** A file that was modified since then, in Unix milliseconds, shows that its directory is in use. */
  readonly since: number;
}

/** Configuration, logs, caches, PID and lock files, and whatever does not outlive a boot. */
const notState =
  /^\/(?:$|(?:run|tmp|dev|proc|sys|etc|var\/(?:run|lock|tmp|log|cache))(?:\/|$)|memfd:)|\/(?:logs?|\.?cache|tmp|pids?|locks?)(?:\/|$)|\.(?:log|out|pid|lock)$| \(deleted\)$/u;

/** Where Debian's `a2enmod` and its siblings record what has been enabled. */
const apacheRecords = /^\/var\/lib\/apache2\/(?:conf|module|site)(?:\/|$)/u;

export const mayBeState = (path: string): boolean => !notState.test(path) && !apacheRecords.test(path);

const isDatabase = (path: string): boolean => /\.(?:db3?|sqlite3?)$/u.test(path);

/** What a login, a deployment or an interpreter writes to a home directory. */
const tooling = /\/(?:\.(?:ssh|gnupg|git|npm|ansible|config)|node_modules|__pycache__)(?:\/|$)/u;

/** Other machines can mount these file systems. */
const sharedTypes = /^(?:nfs4?|cifs|smb3|ceph|gfs2|ocfs2|lustre|gpfs|9p|virtiofs|fuse(?:\..*)?)$/u;
const drbdMajor = '147';

/** Limits the search for a file in a directory, and the descriptors that are read of one process. */
const entriesMax = 1000;

/** Processes exit, and files disappear, while they are inspected. */
export const ifPresent = <T>(result: Promise<T>): Promise<T | undefined> =>
  result.catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ESRCH', 'EACCES', 'ELOOP', 'ENAMETOOLONG'));

export const readMounts = async (): Promise<readonly Mount[]> =>
  parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));

const mountOf = (path: string, mounts: readonly Mount[]): Mount | undefined =>
  mounts
    .filter(({ point }) => isWithin(path, point))
    .toSorted((a, b) => a.point.length - b.point.length)
    .at(-1);

function storageOf(path: string, search: Search): DataDirectory['storage'] {
  const { device = '', point = '', type = '' } = mountOf(path, search.mounts) ?? {};
  if (device.startsWith(`${drbdMajor}:`)) return 'replicated';
  return sharedTypes.test(type) || search.managed.includes(point) ? 'shared' : 'local';
}

/**
 * Translates a path of a process that has its own mounts, such as a container. Undefined if the file is on a file system that
 * only the process has mounted. A mount of the cluster is preferred, and then the one that contains the most.
 */
export function pathOnHost(path: string, own: readonly Mount[], { mounts, managed }: Search): string | undefined {
  const inner = mountOf(path, own);
  // The mount table of a process in a chroot omits the mount that contains its root. Its paths are already the host's.
  if (inner === undefined) return path;
  const location = join(inner.root, relative(inner.point, path));
  const candidates = mounts.filter(({ device, root }) => device === inner.device && isWithin(location, root));
  const paths = candidates
    .toSorted(
      (a, b) => Number(managed.includes(b.point)) - Number(managed.includes(a.point)) || a.root.length - b.root.length,
    )
    .map(({ point, root }) => join(point, relative(root, location)));
  return paths.includes(path) ? path : paths[0];
}

export const resolved = async (path: string): Promise<string> => (await ifPresent(realpath(path))) ?? path;

/** One call is in progress at a time, so that hung storage can occupy only one thread of the pool. */
export async function stateDirectories(clues: StateClues, search: Search): Promise<readonly DataDirectory[]> {
  const { counts, since } = search;
  const found: DataDirectory[] = [];
  const add = (path: string, isInUse: boolean): void =>
    void found.push({ path, storage: storageOf(path, search), isInUse });
  for (const clue of (clues.certain ?? []).filter(counts)) add(await resolved(clue), true);
  for (const clue of new Set([...clues.declared, ...clues.likely].filter(counts))) {
    const path = await resolved(clue);
    const files = await filesIn(path, search, counts);
    const isInUse = files.some(({ modifiedAt }) => modifiedAt >= since);
    if (files.length > 0 || storageOf(path, search) !== 'local') add(path, isInUse);
  }
  for (const clue of (clues.searched ?? []).filter(counts))
    for (const file of await filesIn(await resolved(clue), search, (path) => counts(path) && isDatabase(path)))
      add(dirname(file.path), file.modifiedAt >= since);
  for (const { path, uid } of (clues.homes ?? []).filter((home) => counts(home.path))) {
    const home = await resolved(path);
    const narrowed = { ...search, counts: (one: string) => counts(one) && !tooling.test(one) };
    for (const file of await filesIn(home, narrowed, (one) => counts(one) && !basename(one).startsWith('.'))) {
      const isInUse = file.modifiedAt >= since;
      const [top = ''] = relative(home, dirname(file.path)).split('/');
      if (file.uid === uid && (isInUse || isDatabase(file.path))) add(join(home, top), isInUse);
    }
  }
  for (const pid of clues.pids) for (const file of await filesOpenForWriting(pid, search)) add(dirname(file), true);
  return outermost(found);
}

/** Merges each directory into the outermost one that contains it on the same kind of storage. */
export function outermost(all: readonly DataDirectory[]): readonly DataDirectory[] {
  const contains = (outer: DataDirectory, inner: DataDirectory): boolean =>
    outer.storage === inner.storage && isWithin(inner.path, outer.path);
  const distinct = [...new Map(all.map((one) => [one.path, one])).values()];
  return distinct
    .filter((one) => !distinct.some((other) => other !== one && contains(other, one)))
    .map((one) => ({ ...one, isInUse: all.some((inner) => inner.isInUse && contains(one, inner)) }))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/** A machine does not boot without these. */
const systemMounts: ReadonlySet<string> = new Set(['/', '/usr', '/var', '/var/lib']);

/** The mounts that contain these directories, and that could be missing on a running machine. */
export function dataMounts(directories: readonly DataDirectory[], mounts: readonly Mount[]) {
  const byPoint = new Map(directories.map(({ path, storage }) => [mountOf(path, mounts)?.point ?? '/', storage]));
  return [...byPoint]
    .filter(([point]) => !systemMounts.has(point))
    .map(([point, storage]) => ({ point, isShared: storage === 'shared' }));
}

export const readBootMounts = async (): Promise<ReadonlySet<string>> =>
  bootMounts((await ifPresent(readFile('/etc/fstab', 'utf8'))) ?? '');

/** The mounts of `/etc/fstab` that contain a directory. Without one of them, a program would write to the disk below. */
export async function bootMountsAbove(directory: string): Promise<readonly string[]> {
  const path = await resolved(directory);
  return [...(await readBootMounts())].filter((point) => point !== '/' && isWithin(path, point));
}

/** For a service that the cluster does not manage yet. A directory that it declares counts even if it is still empty. */
export async function localState(
  clues: StateClues,
  counts: typeof mayBeState,
): Promise<Required<Pick<Installation, 'stateDirectories' | 'hasStoredData' | 'dataMounts'>>> {
  const search = { counts, mounts: await readMounts(), managed: [], since: Infinity };
  const [stored, all] = await Promise.all([
    stateDirectories(clues, search),
    stateDirectories({ ...clues, certain: [...(clues.certain ?? []), ...clues.declared] }, search),
  ]);
  return {
    stateDirectories: all.flatMap(({ path, storage }) => (storage === 'local' ? path : [])),
    hasStoredData: stored.some(({ storage }) => storage === 'local'),
    dataMounts: dataMounts(all, search.mounts),
  };
}

/** The first files below a directory, nearest first. Only local storage is read. */
async function filesIn(root: string, search: Search, counts: Search['counts']) {
  const files: { readonly path: string; readonly modifiedAt: number; readonly uid: number }[] = [];
  const directories = [root];
  let remaining = entriesMax;
  for (const directory of directories) {
    if (storageOf(directory, search) !== 'local') continue;
    for await (const entry of (await ifPresent(opendir(directory))) ?? []) {
      if (remaining-- === 0) return files;
      const path = join(directory, entry.name);
      if (entry.isDirectory() && search.counts(path)) directories.push(path);
      const stats = entry.isFile() && counts(path) ? await ifPresent(lstat(path)) : undefined;
      if (stats !== undefined) files.push({ path, modifiedAt: stats.mtimeMs, uid: stats.uid });
    }
  }
  return files;
}

async function filesOpenForWriting(pid: number, search: Search): Promise<readonly string[]> {
  const files: string[] = [];
  const own = parseMounts((await ifPresent(readFile(`/proc/${pid}/mountinfo`, 'utf8'))) ?? '');
  const descriptors = (await ifPresent(readdir(`/proc/${pid}/fd`))) ?? [];
  // Standard output and standard error are logs.
  for (const descriptor of descriptors.filter((one) => Number(one) > 2).slice(0, entriesMax)) {
    const link = `/proc/${pid}/fd/${descriptor}`;
    const seen = await ifPresent(readlink(link));
    const path = seen?.startsWith('/') === true && search.counts(seen) ? pathOnHost(seen, own, search) : undefined;
    if (path === undefined) continue;
    const info = (await ifPresent(readFile(`/proc/${pid}/fdinfo/${descriptor}`, 'latin1'))) ?? '';
    if (!isOpenForWriting(info)) continue;
    // On other storage, the call could hang, and make an unmount fail.
    if (storageOf(path, search) !== 'local' || (await ifPresent(stat(link)))?.isFile() === true) files.push(path);
  }
  return files;
}

export const allProcesses = async (): Promise<readonly number[]> =>
  (await readdir('/proc')).map(Number).filter(Number.isInteger);

/** The processes in each systemd unit or slice, by its name. */
export async function processesByGroup(): Promise<ReadonlyMap<string, readonly number[]>> {
  const groups = new Map<string, number[]>();
  for (const pid of await allProcesses()) {
    const cgroups = (await ifPresent(readFile(`/proc/${pid}/cgroup`, 'utf8'))) ?? '';
    const names = cgroups.split(/[/\n]/u).map((one) => (one.startsWith(serverUnitPrefix) ? resourcesUnit : one));
    for (const name of new Set(names.filter((one) => one.includes('.')))) {
      if (!groups.has(name)) groups.set(name, []);
      groups.get(name)?.push(pid);
    }
  }
  return groups;
}

export async function processesOfUnits(units: readonly string[]): Promise<readonly number[]> {
  const groups = await processesByGroup();
  return units.flatMap((unit) => groups.get(unit) ?? []);
}

/** A service that an agent has started inherits the name of its resource, unless it overwrites its environment. */
export async function resourceOfProcess(pid: number): Promise<string | undefined> {
  const environment = (await ifPresent(readFile(`/proc/${pid}/environ`, 'latin1'))) ?? '';
  return /(?:^|\0)OCF_RESOURCE_INSTANCE=([^\0]+)/u.exec(environment)?.[1];
}

/** The session of the process whose ID begins this file. */
export async function processesOfSession(pidFile: string): Promise<readonly number[]> {
  const leader = Number.parseInt((await ifPresent(readFile(pidFile, 'latin1'))) ?? '', 10);
  if (Number.isNaN(leader)) return [];
  const members: number[] = [];
  for (const pid of await allProcesses()) {
    if (statOf(pid)?.session === leader) members.push(pid);
    // The read is synchronous, and a machine may have thousands of processes.
    await nextTurn();
  }
  return members;
}
