/**
 * Moves agents, and the services that they start, from the daemon's systemd unit to `systole-resources.service`. There
 * they have default memory settings, and nothing that systemd or its OOM daemon does to one unit affects the other.
 *
 * A move waits in the kernel for milliseconds, so it runs in the background while the agent starts. Children that the
 * agent has forked by then are found in the daemon's cgroup, and follow.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import process from 'node:process';
import { promisify } from 'node:util';
import { resourcesUnit as unit } from '@systole/kernel';
import { errorText } from '../system/error-text.ts';
import { statOf } from './process-stat.ts';

const hierarchy = '/sys/fs/cgroup';
const systemdTimeoutMs = 30_000;
/** An agent that keeps forking is followed for this many rounds. Its exit starts another sweep. */
const roundsMax = 5;

/** The unit only holds the cgroup. Stopping it, also during a shutdown, must leave the services to their agents. */
const properties = [
  'Description=Services started by Systole resource agents',
  'DefaultDependencies=no',
  'IgnoreOnIsolate=yes',
  'Delegate=memory',
  'KillMode=process',
  'OOMPolicy=continue',
  'TasksMax=infinity',
  'Restart=always',
];

const run = async (program: string, args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(program, args, { timeout: systemdTimeoutMs })).stdout.trim();

/** The path in the unified hierarchy (cgroup v2), if there is one. */
const cgroupOf = async (pid: number): Promise<string | undefined> =>
  /^0::(.*)$/mu.exec(await readFile(`/proc/${pid}/cgroup`, 'utf8'))?.[1];

interface Cgroups {
  readonly own: string;
  readonly resources: string;
}

/** Starts the unit if necessary. Undefined if this process is not one of Systole's units. */
async function openCgroups(): Promise<Cgroups | undefined> {
  const own = process.env['INVOCATION_ID'] === undefined ? undefined : await cgroupOf(process.pid);
  if (own === undefined || !/\/systole[^/]*\.service$/u.test(own)) return undefined;
  if (!existsSync(`${hierarchy}/cgroup.controllers`)) return undefined; // cgroup v1 manages the memory
  const show = (property: string): Promise<string> =>
    run('systemctl', ['show', '--value', `--property=${property}`, unit]);
  if ((await show('LoadState')) !== 'loaded') {
    const options = properties.map((property) => `--property=${property}`);
    await run('systemd-run', ['--quiet', '--collect', `--unit=${unit}`, ...options, 'sleep', 'infinity']);
  } else await run('systemctl', ['start', unit]);
  const resources = await show('ControlGroup');
  if (resources === '') throw new Error(`${unit} has no cgroup`);
  return { own, resources };
}

/** The processes among `pids` that are neither the daemon nor its own helpers: agents, their children, and orphans. */
export function resourceProcesses(
  pids: readonly number[],
  daemon: number,
  agents: ReadonlySet<number>,
  parentOf: (pid: number) => number | undefined,
): readonly number[] {
  const isOwn = (pid: number | undefined): boolean =>
    pid === daemon || (pid !== undefined && pid > 1 && !agents.has(pid) && isOwn(parentOf(pid)));
  return pids.filter((pid) => pid > 0 && !isOwn(pid));
}

export class ResourceCgroup {
  readonly #problem: (text: string) => void;
  readonly #agents = new Map<string, number>();
  #cgroups: Promise<Cgroups | undefined> | undefined;
  #isSweeping = false;
  #isSweepDue = false;
  #lastProblem: string | undefined;

  /** Also moves the services that an earlier run has left in the daemon's cgroup. */
  constructor(problem: (text: string) => void) {
    this.#problem = problem;
    void this.#sweep();
  }

  agentStarted(id: string, pid: number): void {
    this.#agents.set(id, pid);
    void this.#sweep();
  }

  agentEnded(id: string): void {
    if (this.#agents.delete(id)) void this.#sweep();
  }

  async #sweep(): Promise<void> {
    this.#isSweepDue = true;
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    try {
      const cgroups = await (this.#cgroups ??= openCgroups());
      while (cgroups !== undefined && this.#isSweepDue) {
        this.#isSweepDue = false;
        let rounds = 1;
        while ((await this.#moveAll(cgroups)) > 0 && rounds < roundsMax) rounds += 1;
      }
    } catch (error) {
      this.#cgroups = undefined; // the next sweep starts the unit again
      const text = `services stay in the daemon's cgroup, and share its memory settings: ${errorText(error)}`;
      if (text !== this.#lastProblem) this.#problem(text);
      this.#lastProblem = text;
    }
    this.#isSweeping = false;
  }

  /** Returns the number of processes that it found. */
  async #moveAll({ own, resources }: Cgroups): Promise<number> {
    const pids = (await readFile(`${hierarchy}${own}/cgroup.procs`, 'utf8')).split('\n').map(Number);
    const found = resourceProcesses(pids, process.pid, new Set(this.#agents.values()), (pid) => statOf(pid)?.parent);
    for (const pid of found) {
      // It may have exited, or a container engine may have given it a cgroup of its own.
      if ((await cgroupOf(pid).catch(() => undefined)) !== own) continue;
      await writeFile(`${hierarchy}${resources}/cgroup.procs`, String(pid)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ESRCH') throw error;
      });
    }
    return found.length;
  }
}
