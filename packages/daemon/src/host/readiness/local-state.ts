/** Finds the directories in which a service keeps state on this machine's own disks. A failover would leave that data behind. */
import { constants } from 'node:fs';
import { opendir, readdir, readFile, readlink, realpath, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { statOf } from '@systole/linux/processes/process-stat';

export interface StateClues {
  /** Directories that the service has declared for its state. They count even while they are empty. */
  readonly declared: readonly string[];
  /** Directories in which it may keep state. They count if they contain a file. */
  readonly likely: readonly string[];
  readonly pids: readonly number[];
}

/** Configuration, logs, caches, and whatever does not outlive a boot. */
const notState =
  /^\/(?:$|(?:run|tmp|dev|proc|sys|etc|var\/(?:run|lock|tmp|log|cache))(?:\/|$)|memfd:)|\/(?:logs?|\.?cache|tmp)(?:\/|$)|\.(?:log|out|pid|lock)$| \(deleted\)$/u;

export const mayBeState = (path: string): boolean => !notState.test(path);

/** The types of NFS, CIFS, SMB, CephFS, GFS2, OCFS2, Lustre, 9P and FUSE, from statfs(2). Other machines can mount them. */
const sharedFileSystems: ReadonlySet<number> = new Set([
  0x69_69, 0xff_53_4d_42, 0xfe_53_4d_42, 0x00_c3_64_00, 0x01_16_19_70, 0x74_61_63_6f, 0x0b_d0_0b_d0, 0x01_02_19_97,
  0x65_73_55_46,
]);

/** Limits the search for a file in a directory, and the descriptors that are read of one process. */
const entriesMax = 1000;

/** Processes exit, and files disappear, while they are inspected. */
const ifPresent = <T>(result: Promise<T>): Promise<T | undefined> =>
  result.catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ESRCH', 'EACCES', 'ELOOP', 'ENAMETOOLONG'));

export async function localStateDirectories(
  { declared, likely, pids }: StateClues,
  counts: typeof mayBeState,
): Promise<readonly string[]> {
  const found = declared.filter((path) => counts(path));
  for (const path of likely) if (counts(path) && (await containsFile(path, counts))) found.push(path);
  for (const pid of pids)
    found.push(...(await filesOpenForWriting(pid)).filter((path) => counts(path)).map((path) => dirname(path)));
  const local = new Set<string>();
  for (const path of found) {
    const real = (await ifPresent(realpath(path))) ?? path;
    if (!sharedFileSystems.has((await ifPresent(statfs(real)))?.type ?? 0)) local.add(real);
  }
  return [...local].filter((path) => !local.values().some((other) => path.startsWith(`${other}/`))).toSorted();
}

async function containsFile(directory: string, counts: typeof mayBeState): Promise<boolean> {
  let count = 0;
  for await (const entry of (await ifPresent(opendir(directory, { recursive: true }))) ?? []) {
    if (entry.isFile() && counts(join(entry.parentPath, entry.name))) return true;
    if (++count > entriesMax) break;
  }
  return false;
}

async function filesOpenForWriting(pid: number): Promise<readonly string[]> {
  const files: string[] = [];
  const descriptors = (await ifPresent(readdir(`/proc/${pid}/fd`))) ?? [];
  // Standard output and standard error are logs.
  for (const descriptor of descriptors.filter((one) => Number(one) > 2).slice(0, entriesMax)) {
    const link = `/proc/${pid}/fd/${descriptor}`;
    const path = await ifPresent(readlink(link));
    if (path?.startsWith('/') !== true) continue;
    const info = (await ifPresent(readFile(`/proc/${pid}/fdinfo/${descriptor}`, 'latin1'))) ?? '';
    const flags = Number.parseInt(/^flags:\s*(\d+)/mu.exec(info)?.[1] ?? '0', 8);
    const isWritable = (flags & (constants.O_WRONLY | constants.O_RDWR)) !== 0;
    if (isWritable && (await ifPresent(stat(link)))?.isFile() === true) files.push(path);
  }
  return files;
}

const allProcesses = async (): Promise<readonly number[]> =>
  (await readdir('/proc')).map(Number).filter(Number.isInteger);

export async function processesOfUnits(units: readonly string[]): Promise<readonly number[]> {
  const pids: number[] = [];
  for (const pid of await allProcesses()) {
    const cgroups = (await ifPresent(readFile(`/proc/${pid}/cgroup`, 'utf8'))) ?? '';
    if (cgroups.split(/[/\n]/u).some((name) => units.includes(name))) pids.push(pid);
  }
  return pids;
}

/** The session of the process whose ID begins this file. */
export async function processesOfSession(pidFile: string): Promise<readonly number[]> {
  const leader = Number.parseInt((await ifPresent(readFile(pidFile, 'latin1'))) ?? '', 10);
  return Number.isNaN(leader) ? [] : (await allProcesses()).filter((pid) => statOf(pid)?.session === leader);
}
