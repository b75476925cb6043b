/** Tells a service that is busy with a slow request from one that is hung, by the work that its processes do meanwhile. */
import { readdirSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { clockTickMs, ignoringCodes, parseProcessStat } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';
import type { ServiceProcesses } from '../../src/health-check.ts';

interface Counters {
  readonly cpuMs: number;
  /** Read and written, on files, pipes and sockets. */
  readonly bytes: number;
}

export interface ActivitySample {
  readonly atMs: number;
  readonly processes: ReadonlyMap<number, Counters>;
}

/** The timers and background threads of a hung process stay well below both rates. */
const cpuShareMin = 0.03;
const bytesPerMsMin = 64;

/** A process that has started between the samples counts in full. One that has exited counts through its parent. */
export function isWorking(before: ActivitySample, after: ActivitySample): boolean {
  const periodMs = after.atMs - before.atMs;
  const growth = (name: keyof Counters): number =>
    after.processes
      .entries()
      .reduce(
        (sum, [pid, counters]) => sum + Math.max(0, counters[name] - (before.processes.get(pid)?.[name] ?? 0)),
        0,
      );
  return growth('cpuMs') > Math.max(clockTickMs, cpuShareMin * periodMs) || growth('bytes') > bytesPerMsMin * periodMs;
}

/** Empty if the process is gone, or if the kernel does not offer the file to this process. */
const read = (pid: number | 'self', name: string): string =>
  ignoringCodes(['EACCES', 'EPERM'], () => readIfPresent(`/proc/${pid}/${name}`)) ?? '';

function countersOf(pid: number): Counters {
  const bytes = read(pid, 'io').match(/(?<=^[rw]char: )\d+/gmu) ?? [];
  return {
    cpuMs: parseProcessStat(read(pid, 'stat')).cpuMs,
    bytes: bytes.reduce((total, text) => total + Number(text), 0),
  };
}

interface Membership {
  readonly pid: number;
  readonly cgroups: readonly string[];
  readonly timerSlack: number;
}

/** Other checks get a turn after this many processes, which take about 2 ms. */
const processesATurn = 50;
/** Checks that are slow at the same time share a scan. */
let scan: Promise<readonly Membership[]> | undefined;

async function scanProcesses(): Promise<readonly Membership[]> {
  const found: Membership[] = [];
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    found.push({ pid, cgroups: read(pid, 'cgroup').split(/[/\n]/u), timerSlack: Number(read(pid, 'timerslack_ns')) });
    if (found.length % processesATurn === 0) await nextTurn();
  }
  return found;
}

export async function sampleActivity({ unit, mark, containerList }: ServiceProcesses): Promise<ActivitySample> {
  // This process has the daemon's timer slack, from which a mark is an offset.
  const markedSlack = mark === undefined ? undefined : Number(read('self', 'timerslack_ns')) + mark;
  const containers = containerList === undefined ? [] : (readIfPresent(containerList)?.match(/[0-9a-f]{64}/gu) ?? []);
  // Docker and Podman name a container's cgroup after its ID.
  const isOwn = (cgroup: string): boolean => cgroup === unit || containers.some((id) => cgroup.includes(id));
  const all = await (scan ??= scanProcesses().finally(() => (scan = undefined)));
  const own = all.filter(({ cgroups, timerSlack }) => timerSlack === markedSlack || cgroups.some(isOwn));
  return { atMs: performance.now(), processes: new Map(own.map(({ pid }) => [pid, countersOf(pid)])) };
}
