/**
 * Watches the components of the resources that run here, and notifies the node when one disappears: processes started
 * by their agents or by systemd, addresses, and mounts. The local resource manager decides what follows.
 *
 * Kernel events trigger the checks. If the kernel has no process file descriptors, everything is polled twice a second.
 */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessStat } from '@systole/kernel';
import type { WatchResource } from '@systole/lrm';
import { beginOf, mainProcesses, markedProcesses } from '@systole/linux/processes/process-mark';
import { isOver, statOf } from '@systole/linux/processes/process-stat';
import type { ServiceManager } from './service-manager.ts';
import { TargetWatcher, type TargetWatcherParts } from './target-watcher.ts';

/** Polling interval without kernel events. */
const pollIntervalMs = 500;

type WatchedProcess = ProcessStat & { readonly pid: number };

/** Pause after a scan, per process scanned. This limits scanning to a twentieth of a core. */
const pauseMsPerProcess = 0.2;

/** The main process of `ocf:systole:command` is a supervisor, whose name and PID mean nothing to an operator. */
const describeExit = ({ name, pid }: WatchedProcess, resource: string, program: string): string =>
  program.endsWith('/agents/command/command') ? `application ${resource} exited` : `process ${name} (${pid}) ended`;

export interface ResourceWatchParts extends TargetWatcherParts {
  readonly serviceManager: ServiceManager;
}

export class ResourceWatch {
  readonly #parts: ResourceWatchParts;
  /** Resources whose processes have not been searched for yet. */
  #wanted = new Map<string, WatchResource & { readonly begin: number | undefined }>();
  #isSearching = false;
  /** The watched processes, by pid and start time. */
  readonly #processes = new Map<
    string,
    { readonly resource: string; readonly process: WatchedProcess; readonly loss: string }
  >();
  readonly #targets: TargetWatcher;
  /** Used only without kernel events. */
  #pollTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(parts: ResourceWatchParts) {
    this.#parts = parts;
    this.#targets = new TargetWatcher(parts);
  }

  /** Starts watching a resource. Never fails, since the resource's monitor runs regardless. */
  watch(wanted: WatchResource): void {
    this.#targets.watch(wanted);
    if (this.#parts.events === undefined)
      this.#pollTimer ??= setInterval(() => this.#pollAll(), pollIntervalMs).unref();
    this.#wanted.set(wanted.resource, { ...wanted, begin: beginOf(wanted.mark) });
    if (!this.#isSearching) void this.#search();
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#pollTimer);
    this.#targets.close();
    this.#parts.events?.close();
  }

  // ---- processes ----

  /** Finds the processes of the pending resources. One scan, and one query of systemd, serve all that are pending when it starts. */
  async #search(): Promise<void> {
    this.#isSearching = true;
    try {
      while (this.#wanted.size > 0 && !this.#isClosed) {
        const wanted = [...this.#wanted.values()];
        this.#wanted = new Map();
        const { marked, scannedCount } = await markedProcesses(new Map(wanted.map(({ mark, begin }) => [mark, begin])));
        const unmarked: WatchResource[] = [];
        for (const one of wanted) {
          const own = mainProcesses(marked.get(one.mark) ?? [], { daemon: process.pid, program: one.program });
          this.#watchAll(one, own);
          if (own.length === 0) unmarked.push(one);
        }
        const ofUnits = await this.#parts.serviceManager.mainProcessesOf(unmarked.flatMap(({ unit }) => unit ?? []));
        for (const one of unmarked) this.#watchAll(one, ofUnits.get(one.unit ?? '') ?? []);
        await sleep(scannedCount * pauseMsPerProcess, undefined, { ref: false });
      }
    } catch (error) {
      this.#parts.problem(`cannot find the processes of resources: ${String(error)}`);
    } finally {
      this.#isSearching = false;
    }
  }

  #watchAll({ resource, program }: WatchResource, processes: readonly WatchedProcess[]): void {
    for (const one of processes) this.#watchProcess(resource, one, describeExit(one, resource, program));
  }

  #watchProcess(resource: string, one: WatchedProcess, loss: string): void {
    const key = `${one.pid} ${one.startTicks}`;
    if (this.#isClosed || this.#processes.has(key)) return;
    this.#processes.set(key, { resource, process: one, loss });
    const ended = (): void => {
      if (!this.#processes.delete(key) || this.#isClosed) return;
      this.#parts.onLoss(resource, loss);
    };
    const { events } = this.#parts;
    // The process may have exited since it was found.
    if (events !== undefined && (!events.onEnd(one.pid, ended) || statOf(one.pid)?.startTicks !== one.startTicks))
      ended();
  }

  #pollAll(): void {
    this.#targets.check();
    for (const [key, { resource, process: one, loss }] of this.#processes) {
      if (!isOver(one.pid, one.startTicks)) continue;
      this.#processes.delete(key);
      this.#parts.onLoss(resource, loss);
    }
  }
}
