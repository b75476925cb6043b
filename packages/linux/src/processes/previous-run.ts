/**
 * The state that one run of the daemon leaves for the next: resource records and the agents that are still running. It
 * is stored in the run directory, which is emptied at boot, and is never flushed, because it only has to survive a
 * daemon restart. Resource records have a second copy in shared memory, since the daemon cannot stop a resource without
 * them.
 *
 * An agent is identified by its pid and start time, which protects against pid reuse.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { epoch, type ProcessEnded, type ProcessGone } from '@systole/kernel';
import type { SavedResource } from '@systole/lrm';
import { replaceUnflushed } from '../system/replace-file.ts';
import { type KilledProcess, processesOf, remaining, sendSignal, watchExit } from './killed-processes.ts';
import { statOf } from './process-stat.ts';

interface Process {
  readonly id: string;
  readonly pid: number;
  /** Field 22 of /proc/PID/stat: clock ticks since boot. */
  readonly startTicks: string;
  /** The processes that survived SIGKILL. The agent itself may have exited. */
  readonly stuck?: readonly KilledProcess[];
}

export class PreviousRun {
  readonly #resources: string;
  readonly #processes: string;
  readonly #copies: string | undefined;
  readonly #survivors = new Map<string, Process>();
  readonly #known = new Map<string, string>();

  /** `copies` is the directory for the second copy of each record. @throws if the directories cannot be created. */
  constructor(run: string, copies?: string) {
    this.#copies = copies;
    this.#resources = join(run, 'resources');
    this.#processes = join(run, 'processes');
    // Other users need to traverse it: it contains the socket, which the cluster user and api.group use.
    mkdirSync(run, { recursive: true, mode: 0o755 });
    mkdirSync(this.#resources, { recursive: true, mode: 0o700 });
    mkdirSync(this.#processes, { recursive: true, mode: 0o700 });
  }

  /** Reads the previous run's state. Unreadable records are reported and deleted; their resources will be probed. */
  read(): {
    readonly resources: readonly SavedResource[];
    readonly survivors: readonly string[];
    readonly problems: readonly string[];
  } {
    const problems: string[] = [];
    const records = readAll<SavedResource>(this.#resources, problems);
    const copies = this.#copies === undefined ? [] : readAll<SavedResource>(this.#copies, problems);
    const missing = copies.filter((copy) => !records.some((record) => basename(record.path) === basename(copy.path)));
    for (const { path, content } of missing) {
      problems.push(`${join(this.#resources, basename(path))} is missing; using its copy`);
      this.saveResource(content.resource, content);
    }
    const resources = [...records, ...missing].map(({ content }) => content);
    for (const { content, path } of readAll<Process>(this.#processes, problems)) {
      const isAlive =
        statOf(content.pid)?.startTicks === content.startTicks || remaining(content.stuck ?? []).length > 0;
      if (isAlive) {
        this.#survivors.set(content.id, content);
        this.#known.set(content.id, path); // keep the record for the run after this one
      } else rmSync(path, { force: true });
    }
    return { resources, survivors: [...this.#survivors.keys()], problems };
  }

  /** @throws if the run directory is full. */
  saveResource(resource: string, saved: SavedResource | undefined): void {
    const name = `${encodeURIComponent(resource)}.json`;
    const paths = [this.#resources, this.#copies].flatMap((directory) =>
      directory === undefined ? [] : [join(directory, name)],
    );
    for (const path of paths) {
      if (saved === undefined) rmSync(path, { force: true });
      else replaceUnflushed(path, JSON.stringify(saved));
    }
  }

  /** Records a running agent. */
  processStarted(id: string, pid: number): void {
    const startTicks = statOf(pid)?.startTicks;
    if (startTicks === undefined) return; // it has already exited
    const path = join(this.#processes, `${pid}-${startTicks}.json`);
    this.#known.set(id, path);
    replaceUnflushed(path, JSON.stringify({ id, pid, startTicks } satisfies Process));
  }

  /**
   * Records the processes of a killed agent that have not exited, so that the next run also starts nothing alongside
   * them.
   */
  processStuck(id: string, stuck: readonly KilledProcess[]): void {
    const [first] = stuck;
    if (first === undefined) return;
    const { pid, startTicks } = first;
    const path = this.#known.get(id) ?? join(this.#processes, `${pid}-${startTicks}.json`);
    this.#known.set(id, path);
    replaceUnflushed(path, JSON.stringify({ id, pid, startTicks, stuck } satisfies Process));
  }

  processEnded(id: string): void {
    const path = this.#known.get(id);
    if (path !== undefined) rmSync(path, { force: true });
    this.#known.delete(id);
  }

  isSurvivor(id: string): boolean {
    return this.#survivors.has(id);
  }

  /**
   * Signals the process group of an agent from the previous run and reports its exit, even if some processes are stuck.
   * In that case `noteStuck` is called first; it must not throw.
   */
  killSurvivor(
    id: string,
    signal: NodeJS.Signals,
    report: (event: ProcessEnded | ProcessGone) => void,
    noteStuck: (processes: readonly KilledProcess[]) => void = () => undefined,
  ): void {
    const survivor = this.#survivors.get(id);
    if (survivor === undefined) return;
    this.#survivors.delete(id);
    // Some agents run for a long time, so the pid may have been reused. Stuck processes have already been signalled.
    const isThere = survivor.stuck === undefined && statOf(survivor.pid)?.startTicks === survivor.startTicks;
    const processes = survivor.stuck ?? (isThere ? processesOf(survivor.pid) : []);
    if (isThere) sendSignal(-survivor.pid, signal);
    const startedAt = epoch(Date.now());
    const outcome = { type: 'signalled', signal } as const;
    const ended = (): ProcessEnded => {
      const durationMs = Date.now() - startedAt;
      return { type: 'processEnded', id, outcome, stdout: '', stderr: '', startedAt, durationMs };
    };
    let isStuck = false;
    watchExit(processes, {
      stuck: (left) => {
        isStuck = true;
        noteStuck(left);
        report({ ...ended(), stuckPids: left.map(({ pid }) => pid) });
      },
      gone: () => {
        this.processEnded(id);
        report(isStuck ? { type: 'processGone', id } : ended());
      },
    });
  }
}

function readAll<T>(directory: string, problems: string[]): readonly { readonly content: T; readonly path: string }[] {
  return readdirSync(directory)
    .filter((name) => name.endsWith('.json'))
    .toSorted()
    .flatMap((name) => {
      const path = join(directory, name);
      try {
        return [{ content: JSON.parse(readFileSync(path, 'utf8')) as T, path }];
      } catch (error) {
        problems.push(`${path}: ${(error as Error).message}`);
        rmSync(path, { force: true });
        return [];
      }
    });
}
