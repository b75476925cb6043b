/**
 * A machine's disk as its daemon sees it: the state directory, and named files that are replaced atomically. Writes fail
 * on a full or read-only disk, and flushes take longer on a slow one.
 */
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, draw } from '../../determinism/random-choices.ts';
import type { Loss, RecordName } from '../../plan/fault.ts';
import { StateDirectory } from './state-directory.ts';

export interface Written {
  readonly ok: boolean;
}

interface Pending {
  readonly apply: () => void;
  /** Applies part of the write, if it has several steps. */
  readonly interrupt: (() => void) | undefined;
  readonly done: (written: Written) => void;
}

export class Disk {
  readonly #seed: number;
  readonly #machine: number;
  readonly #events: EventQueue;
  readonly #files = new Map<string, unknown>();
  state = new StateDirectory();
  readonly #pending = new Set<Pending>();
  #writes = 0;
  #freeAt = 0;
  isFull = false;
  isReadOnly = false;
  #flushMs = 1;

  constructor(seed: number, machine: number, events: EventQueue) {
    this.#seed = seed;
    this.#machine = machine;
    this.#events = events;
  }

  get flushMs(): number {
    return this.#flushMs;
  }

  /** Returns a disk for another machine with a copy of the current files. */
  copyFor(machine: number): Disk {
    const copy = new Disk(this.#seed, machine, this.#events);
    for (const [name, content] of this.#files) copy.#files.set(name, structuredClone(content));
    copy.state = this.state.copy();
    return copy;
  }

  /**
   * From now on a flush takes between `flushMs` and twice that. A disk that becomes fast again completes its pending
   * writes immediately.
   */
  set flushMs(flushMs: number) {
    this.#flushMs = flushMs;
    if (flushMs > 1) return;
    this.#freeAt = this.#events.now;
    for (const pending of this.#pending) this.#finishAt((this.#freeAt += 1), pending);
  }

  /** Replaces the disk of a machine that is powered off with one that has only these files. */
  reinstall(files: Readonly<Record<string, unknown>>): void {
    this.#files.clear();
    this.state = new StateDirectory();
    for (const [name, content] of Object.entries(files)) this.#files.set(name, content);
  }

  read(name: string): unknown {
    return this.#files.get(name);
  }

  rot(name: RecordName, isTotal: boolean): void {
    this.state.rot(name, isTotal, this.#draw('rotAt'));
  }

  lose(name: RecordName, loss: Loss): void {
    this.state.lose(name, loss, this.#draw('cutAt'));
  }

  #draw(purpose: string): number {
    return draw(this.#seed, purpose, this.#machine, this.#writes);
  }

  /**
   * Replaces a file, or removes it if `content` is undefined. `done` is called asynchronously and in write order,
   * unless power is lost first.
   */
  replace(name: string, content: unknown, done: (written: Written) => void): void {
    this.#queue(() => {
      if (content === undefined) this.#files.delete(name);
      else this.#files.set(name, content);
    }, done);
  }

  /** Saves a record in the state directory. `done` is called as for `replace`. */
  save(name: RecordName, record: unknown, done: (written: Written) => void): void {
    this.#queue(
      () => this.state.save(name, record),
      done,
      () => this.state.save(name, record, this.#draw('crashAt')),
    );
  }

  /** Drops the pending writes of a daemon that has exited. A random prefix of them reaches the disk. */
  abandon(): void {
    const waiting = [...this.#pending];
    const kept = this.#draw('torn') % (waiting.length + 1);
    for (const [index, pending] of waiting.entries()) {
      if (index < kept) pending.apply();
      if (index === kept) pending.interrupt?.();
    }
    this.#pending.clear();
    this.#freeAt = this.#events.now;
  }

  #queue(apply: () => void, done: (written: Written) => void, interrupt?: () => void): void {
    this.#writes += 1;
    if (this.isFull || this.isReadOnly) {
      this.#events.after(1, () => done({ ok: false }));
      return;
    }
    const pending: Pending = { apply, interrupt, done };
    this.#pending.add(pending);
    const takes =
      this.flushMs <= 1 ? 1 : between(this.flushMs, 2 * this.flushMs, this.#seed, 'flush', this.#machine, this.#writes);
    this.#freeAt = Math.max(this.#freeAt, this.#events.now) + takes;
    this.#finishAt(this.#freeAt, pending);
  }

  #finishAt(at: number, pending: Pending): void {
    this.#events.at(at, () => {
      if (!this.#pending.delete(pending)) return;
      pending.apply();
      pending.done({ ok: true });
    });
  }
}
