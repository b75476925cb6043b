/**
 * The daemon's view of the disks through which this node can be fenced: which were read recently, and what their
 * headers and messages request. Each disk is watched by its own thread (`watch-thread.ts`).
 */
import { Worker } from 'node:worker_threads';
import type { DiskRow } from '@systole/api';
import {
  defaultDiskTimes,
  type DiskHeader,
  DiskReachability,
  firstPollMs,
  neededToRead,
  type WatcherNote,
} from '@systole/stonith/disk';
import type { WatchdogNotes, NotedTimes } from './watchdog-notes.ts';
import { type FromWatchThread, monotonicMs, type ToWatchThread, type WatchThreadData } from './watch-protocol.ts';
import { diskWatchHeap } from '../runtime/settings.ts';

interface DiskWatchOptions extends Omit<WatchThreadData, 'disk'> {
  readonly disks: readonly string[];
  /** The disks' watchdog timeout as the previous run read it. */
  readonly previousReachS?: number;
  /** Records each note locally before it is written to a disk. */
  readonly notes: Pick<WatchdogNotes, 'willNote' | 'hasNoted'>;
}

interface DiskEvents {
  readonly problem: (disk: string, text: string) => void;
  /** The node's slot on this disk is being watched, for the first time or after a problem. */
  readonly ready: (disk: string, uuid: string) => void;
  readonly remark: (disk: string, text: string) => void;
  readonly leave: (from: string) => void;
  /** The machine is being reset, or the watchdog must now reset it. */
  readonly dying: (reason: string) => void;
  readonly died: (error: Error) => void;
}

interface Watched {
  readonly disk: string;
  readonly worker: Worker;
  header?: DiskHeader;
  problem?: string;
  note?: WatcherNote;
}

export class DiskWatch {
  readonly #events: DiskEvents;
  readonly #disks: readonly Watched[];
  readonly #notes: DiskWatchOptions['notes'];
  #wanted: WatcherNote | undefined;
  readonly #previousReachS: number | undefined;
  #reachS: number | undefined;
  #entering: Promise<void> = Promise.resolve();
  #view: DiskReachability | undefined;
  #refusal: string | undefined;
  readonly #changed = new Set<() => void>();

  private constructor(options: DiskWatchOptions, events: DiskEvents) {
    this.#events = events;
    const { disks, notes, previousReachS, ...common } = options;
    this.#previousReachS = previousReachS;
    this.#notes = notes;
    this.#disks = disks.map((disk): Watched => {
      const worker = new Worker(new URL('./watch-thread.ts', import.meta.url), {
        name: `disk ${disk}`,
        workerData: { ...common, disk } satisfies WatchThreadData,
        resourceLimits: diskWatchHeap,
      });
      const watched: Watched = { disk, worker };
      worker.on('message', (message: FromWatchThread) => this.#handle(watched, message));
      worker.on('error', (error: Error) => events.died(error));
      return watched;
    });
  }

  /** Resolves once all disks have been read or the initial wait has expired. Check `refusal` afterwards. */
  static async start(options: DiskWatchOptions, events: DiskEvents): Promise<DiskWatch> {
    const watch = new DiskWatch(options, events);
    // A failing disk may only be late, as with iSCSI. A reset message on it is then executed after the node has joined.
    const isOpen = (): boolean =>
      watch.#refusal === undefined && watch.#disks.some(({ header }) => header === undefined);
    await watch.#until(() => !isOpen(), firstPollMs);
    return watch;
  }

  #change(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        this.#changed.delete(done);
        resolve();
      };
      const timer = setTimeout(done, withinMs);
      this.#changed.add(done);
    });
  }

  #handle(watched: Watched, message: FromWatchThread): void {
    switch (message.type) {
      case 'ready':
        watched.header = message.header;
        delete watched.problem;
        delete watched.note;
        this.#events.ready(watched.disk, message.header.uuid);
        this.#send(watched);
        break;
      case 'remade':
        this.#enter(watched.disk, message.uuid, undefined);
        break;
      case 'looked':
        this.#view ??= new DiskReachability(
          this.#disks.map(({ disk }) => disk),
          this.reachS * 1000,
        );
        this.#view.looked(watched.disk, message.begunAtMs);
        break;
      case 'noted':
        this.#noted(watched, message);
        break;
      case 'problem':
        watched.problem = message.text;
        this.#events.problem(watched.disk, message.text);
        break;
      case 'remark':
        this.#events.remark(watched.disk, message.text);
        break;
      case 'refused':
        this.#refusal = message.reason;
        break;
      case 'leave':
        this.#events.leave(message.from);
        break;
      case 'resetting': {
        const { how, from, problem } = message;
        this.#events.dying(`${from} sent "${how}" on ${watched.disk}${problem === undefined ? '' : `; ${problem}`}`);
        break;
      }
    }
    for (const done of this.#changed) done();
  }

  /** Why this node must not start, if that is the case. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /**
   * The watchdog timeout from the disks' headers. If they differ, the shortest is the safe one. If none could be read,
   * the previous run's value is used.
   */
  get watchdogS(): number | undefined {
    const times = this.#disks.flatMap(({ header }) => (header === undefined ? [] : [header.watchdogS]));
    return times.length === 0 ? this.#previousReachS : Math.min(...times);
  }

  /**
   * How long the node counts as reachable after reading enough disks. Fixed on first use, because the notes are derived
   * from it.
   */
  get reachS(): number {
    this.#reachS ??= this.watchdogS ?? defaultDiskTimes.watchdogS;
    return this.#reachS;
  }

  uuidOf(disk: string): string | undefined {
    return this.#disks.find((one) => one.disk === disk)?.header?.uuid;
  }

  /** Whether a message would reach this node, because enough disks were read recently. */
  isReachable(): boolean {
    return this.#view?.isReachable(monotonicMs()) ?? false;
  }

  /**
   * Notes on every disk whether this node has a watchdog. Resolves to true once enough disks have the note, or to false
   * after `withinMs`.
   */
  async note(note: WatcherNote, withinMs: number): Promise<boolean> {
    this.#wanted = note;
    for (const watched of this.#disks) this.#send(watched);
    const needed = neededToRead(this.#disks.length);
    const isDone = (): boolean => this.#disks.filter((watched) => this.#isNoted(watched)).length >= needed;
    await this.#until(isDone, withinMs);
    await this.#entering;
    return isDone();
  }

  /** Returns those of the given disks that still lack the latest note after `withinMs`. */
  async unnoted(disks: readonly string[], withinMs: number): Promise<readonly string[]> {
    const left = (): readonly string[] =>
      this.#disks.filter((watched) => disks.includes(watched.disk) && !this.#isNoted(watched)).map(({ disk }) => disk);
    await this.#until(() => left().length === 0, withinMs);
    await this.#entering;
    return left();
  }

  async #until(isDone: () => boolean, withinMs: number): Promise<void> {
    const end = monotonicMs() + withinMs;
    while (!isDone() && monotonicMs() < end) await this.#change(end - monotonicMs());
  }

  readonly #isNoted = ({ note }: Watched): boolean =>
    this.#wanted !== undefined && JSON.stringify(note) === JSON.stringify(this.#wanted);

  /** Sends the note to the watcher thread, but only after it has been recorded locally. */
  #send({ disk, worker, header }: Watched): void {
    const note = this.#wanted;
    if (note === undefined || header === undefined) return;
    const { uuid } = header;
    this.#notes.willNote(disk, uuid, this.#promised(note)).then(
      () => worker.postMessage({ note, uuid } satisfies ToWatchThread),
      (error: unknown) =>
        this.#events.problem(disk, `watchdog record not written, because it cannot be saved locally: ${String(error)}`),
    );
  }

  #noted(watched: Watched, { note, uuid }: Extract<FromWatchThread, { type: 'noted' }>): void {
    watched.note = note;
    // A newer note is on its way, and the local record already covers both.
    if (!this.#isNoted(watched)) return;
    this.#enter(watched.disk, uuid, this.#promised(note));
  }

  #promised({ isArmed, deathS }: WatcherNote): NotedTimes | undefined {
    return isArmed ? { deathS, reachS: this.reachS } : undefined;
  }

  #enter(disk: string, uuid: string, promised: NotedTimes | undefined): void {
    this.#entering = Promise.all([
      this.#entering,
      this.#notes.hasNoted(disk, uuid, promised).catch((error: unknown) => {
        this.#events.problem(disk, `its watchdog record was written, but cannot be saved locally: ${String(error)}`);
      }),
    ]).then(() => undefined);
  }

  report(): readonly DiskRow[] {
    const now = monotonicMs();
    return this.#disks.map(({ disk, header, note, problem }) => ({
      disk,
      isSeen: this.#view?.isSeen(disk, now) ?? false,
      isArmed: note?.isArmed ?? false,
      ...(header === undefined ? {} : { times: { watchdogS: header.watchdogS, msgwaitS: header.msgwaitS } }),
      ...(problem === undefined ? {} : { problem }),
    }));
  }

  async close(): Promise<void> {
    await Promise.all(this.#disks.map(({ worker }) => worker.terminate()));
  }
}
