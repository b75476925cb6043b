/** Finds, describes and signals the processes of units. It starts no process, and does not need systemd. */
import { clockTickMs, ignoringCodes } from '@systole/kernel';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { readIfPresent, subdirectories } from '@systole/linux/system/optional-file';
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

export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) if (pid !== 0) ignoringCodes(['ESRCH'], () => process.kill(pid, signal));
}

/** Converts a time of `performance.now()` to the clock of `startTicks`. In a container, /proc/uptime may have another origin. */
export const ticksAt = (timeMs: number): number =>
  (describeProcesses([process.pid])[0]?.startTicks ?? 0) + Math.floor(timeMs / clockTickMs);

/** The disk counters of these processes. Undefined if the kernel has none. */
export const diskCounters = (pids: readonly number[]): string | undefined =>
  pids
    .map((pid) => ignoringCodes(['EACCES', 'EPERM'], () => readIfPresent(`/proc/${pid}/io`)) ?? '')
    .join('')
    .match(/^(?:read|write)_bytes.*/gmu)
    ?.join();
