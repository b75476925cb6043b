/**
 * What one run of this daemon leaves for the next, until the machine boots: records of resources, and which agents are at work.
 * Kept in the run folder, which the system empties at boot. Nothing is flushed: it need survive the daemon, not the machine.
 * Records of resources have a copy in shared memory: without them the daemon would not know how to stop what it has started.
 *
 * An agent is recognised by its process id together with its start time, which no later process with the same id has.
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
  /** What was left of it after SIGKILL; the agent itself may be gone. */
  readonly stuck?: readonly KilledProcess[];
}

export class PreviousRun {
  readonly #resources: string;
  readonly #processes: string;
  readonly #copies: string | undefined;
  readonly #survivors = new Map<string, Process>();
  readonly #known = new Map<string, string>();

  /** `copies`: a folder for the second copy of each record. @throws if the folder cannot be made. */
  constructor(run: string, copies?: string) {
    this.#copies = copies;
    this.#resources = join(run, 'resources');
    this.#processes = join(run, 'processes');
    // Others may pass through it: the socket is in there, for the cluster's user and api.group.
    mkdirSync(run, { recursive: true, mode: 0o755 });
    mkdirSync(this.#resources, { recursive: true, mode: 0o700 });
    mkdirSync(this.#processes, { recursive: true, mode: 0o700 });
  }

  /** What the previous run left. Records that cannot be read are reported, and forgotten: their resources will be probed. */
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
      problems.push(`${join(this.#resources, basename(path))} is lost; its copy is used`);
      this.saveResource(content.resource, content);
    }
    const resources = [...records, ...missing].map(({ content }) => content);
    for (const { content, path } of readAll<Process>(this.#processes, problems)) {
      const isAlive =
        statOf(content.pid)?.startTicks === content.startTicks || remaining(content.stuck ?? []).length > 0;
      if (isAlive) {
        this.#survivors.set(content.id, content);
        this.#known.set(content.id, path); // the run after this one has to know of it as well
      } else rmSync(path, { force: true });
    }
    return { resources, survivors: [...this.#survivors.keys()], problems };
  }

  /** @throws where the run folder is full. */
  saveResource(resource: string, saved: SavedResource | undefined): void {
    const name = `${encodeURIComponent(resource)}.json`;
    const paths = [this.#resources, this.#copies].flatMap((folder) =>
      folder === undefined ? [] : [join(folder, name)],
    );
    for (const path of paths) {
      if (saved === undefined) rmSync(path, { force: true });
      else replaceUnflushed(path, JSON.stringify(saved));
    }
  }

  /** An agent is at work. */
  processStarted(id: string, pid: number): void {
    const startTicks = statOf(pid)?.startTicks;
    if (startTicks === undefined) return; // it is over already
    const path = join(this.#processes, `${pid}-${startTicks}.json`);
    this.#known.set(id, path);
    replaceUnflushed(path, JSON.stringify({ id, pid, startTicks } satisfies Process));
  }

  /** An agent was killed, but these processes remain: the next run must not start anything beside them either. */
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
   * Signals a survivor's group and reports its end, also where processes are stuck. `noteStuck` is called before that: it must
   * not throw.
   */
  killSurvivor(
    id: string,
    signal: NodeJS.Signals,
    report: (news: ProcessEnded | ProcessGone) => void,
    noteStuck: (processes: readonly KilledProcess[]) => void = () => undefined,
  ): void {
    const survivor = this.#survivors.get(id);
    if (survivor === undefined) return;
    this.#survivors.delete(id);
    // Some go on for long: another process may have the id by now. What is stuck has had its signal.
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

function readAll<T>(folder: string, problems: string[]): readonly { readonly content: T; readonly path: string }[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.json'))
    .toSorted()
    .flatMap((name) => {
      const path = join(folder, name);
      try {
        return [{ content: JSON.parse(readFileSync(path, 'utf8')) as T, path }];
      } catch (error) {
        problems.push(`${path}: ${(error as Error).message}`);
        rmSync(path, { force: true });
        return [];
      }
    });
}
