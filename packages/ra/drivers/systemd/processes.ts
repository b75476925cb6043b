/** Finds, describes and signals the processes of units. It starts no process, and does not need systemd. */
import { ignoringCodes } from '@systole/kernel';
import { readIfPresent, subdirectories } from './files.ts';
import type { UnitProcess } from './rules.ts';
import type { Unit } from './unit.ts';

const cgroupRoots = ['/sys/fs/cgroup', '/sys/fs/cgroup/systemd'];

/** A process of another PID namespace is listed as 0. */
const membersOf = (directory: string): readonly number[] =>
  (
    ignoringCodes(['EOPNOTSUPP', 'ENOTSUP'], () => readIfPresent(`${directory}/cgroup.procs`))?.match(/\d+/gu) ?? []
  ).map(Number);

const processesBelow = (directory: string): readonly number[] => [
  ...membersOf(directory),
  ...subdirectories(directory).flatMap((name) => processesBelow(`${directory}/${name}`)),
];

export const processesOf = ({ cgroup }: Unit): readonly number[] =>
  cgroup === '' ? [] : cgroupRoots.flatMap((root) => processesBelow(`${root}${cgroup}`));

const slicesIn = (directory: string): readonly string[] =>
  subdirectories(directory)
    .filter((name) => name.endsWith('.slice'))
    .map((name) => `${directory}/${name}`);

/** The processes directly in a unit's cgroup, for when systemd may not respond. */
export const processesByName = (name: string): readonly number[] =>
  cgroupRoots
    .flatMap(slicesIn)
    .flatMap((slice) => [slice, ...slicesIn(slice)])
    .flatMap((slice) => membersOf(`${slice}/${name}`));

export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) if (pid !== 0) ignoringCodes(['ESRCH'], () => process.kill(pid, signal));
}

/** Leaves out the processes that have exited. */
export const describeProcesses = (pids: readonly number[]): readonly UnitProcess[] =>
  pids.flatMap((pid) => {
    const stat = readIfPresent(`/proc/${pid}/stat`) ?? '';
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // A process whose first thread has exited is shown as a zombie.
    const isAlive = fields.length >= 20 && (fields[0] !== 'Z' || Number(fields[17]) > 1);
    return isAlive ? [{ pid, session: Number(fields[3]), startTicks: Number(fields[19]) }] : [];
  });

export const tickMs = 10;

/** Converts a time of `performance.now()` to the clock of `startTicks`. In a container, /proc/uptime may have another origin. */
export const ticksAt = (timeMs: number): number =>
  (describeProcesses([process.pid])[0]?.startTicks ?? 0) + Math.floor(timeMs / tickMs);

/** The disk counters of these processes. Undefined if the kernel has none. */
export const diskCounters = (pids: readonly number[]): string | undefined =>
  pids
    .map((pid) => ignoringCodes(['EACCES', 'EPERM'], () => readIfPresent(`/proc/${pid}/io`)) ?? '')
    .join('')
    .match(/^(?:read|write)_bytes.*/gmu)
    ?.join();
