/**
 * A machine's disk as its daemon sees it: named files that are replaced atomically, and named append-only logs.
 *
 * The host writes a temporary file, flushes it, renames it and flushes the directory, so a power loss leaves either the
 * old or the new content. The unflushed tail of a log can be lost or torn in the middle of a record; the log then ends
 * at the last intact record. Writes fail on a full or read-only disk, and flushes take longer on a slow one.
 */
import { decodeSlot, encodeRecord, encodeSlot, type Found, newestRecord, newestSlot } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, draw } from '../../determinism/random-choices.ts';
import type { Loss, RecordName } from '../../plan/fault.ts';

/** The two files of a record; undefined for a missing file. */
type RecordFiles = readonly (Uint8Array | undefined)[];

interface Codec {
  readonly encode: (text: string, serial: number) => Uint8Array;
  readonly decode: (files: RecordFiles) => { readonly text: string | undefined; readonly isDamaged: boolean };
}

const codecs: Readonly<Record<RecordName, Codec>> = {
  cib: {
    encode: (text, serial) => encodeRecord({ text, serial }),
    decode: (files) => {
      const { content, isDamaged } = newestRecord(files);
      return { text: content?.text, isDamaged };
    },
  },
  membership: {
    encode: (content, counter) => encodeSlot({ counter, content }),
    decode: (files) => {
      const { content, isDamaged } = newestSlot(files.map((bytes) => decodeSlot(bytes ?? new Uint8Array())));
      return { text: content, isDamaged };
    },
  },
};

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;

export interface Written {
  readonly ok: boolean;
}

interface Pending {
  readonly apply: () => void;
  readonly done: (written: Written) => void;
  cancelled: boolean;
}

export class Disk {
  readonly #seed: number;
  readonly #machine: number;
  readonly #events: EventQueue;
  readonly #files = new Map<string, unknown>();
  /** The previous content of each file. */
  readonly #previous = new Map<string, unknown>();
  /** Records whose files have been damaged since they were written. */
  readonly #damaged = new Map<string, RecordFiles>();
  readonly #logs = new Map<string, string[]>();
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
    for (const all of [this.#files, this.#previous, this.#damaged, this.#logs]) all.clear();
    for (const [name, content] of Object.entries(files)) this.#files.set(name, content);
  }

  read(name: string): unknown {
    return this.#files.get(name);
  }

  /**
   * Corrupts one or both files of a record. The production decoder decides what is read back; writing a new record
   * repairs it.
   */
  rot(name: RecordName, isTotal: boolean): void {
    const content = this.#files.get(name);
    if (content === undefined) return;
    const which = draw(this.#seed, 'rotCopy', this.#machine, this.#writes) % 2;
    const files = [0, 1].map((file) => {
      const bytes = codecs[name].encode(JSON.stringify(content), 2);
      if (!isTotal && file !== which) return bytes;
      // Change one digit in each half: corruption that leaves valid JSON is the hardest to detect.
      const half = Math.ceil(bytes.length / 2);
      for (const from of [0, half]) {
        const digits = [...bytes.subarray(from, from + half).keys()].filter((at) => isDigit(bytes[from + at] ?? 0));
        const at = from + (digits[draw(this.#seed, 'rotAt', this.#machine, this.#writes) % digits.length] ?? 0);
        bytes[at] = (bytes[at] ?? 0) ^ 1;
      }
      return bytes;
    });
    this.#damaged.set(name, files);
  }

  /** Deletes, truncates or rolls back a record's files, as a power loss or an operator might. */
  lose(name: RecordName, loss: Loss): void {
    const content = this.#files.get(name);
    if (content === undefined) return;
    const bytes = codecs[name].encode(JSON.stringify(content), 2);
    const previous = codecs[name].encode(JSON.stringify(this.#previous.get(name) ?? content), 1);
    const cut = bytes.subarray(0, draw(this.#seed, 'cutAt', this.#machine, this.#writes) % Math.ceil(bytes.length / 3));
    this.#damaged.set(name, { gone: [undefined, undefined], cut: [cut, cut], old: [previous, bytes] }[loss]);
  }

  /** Whether `content` is what was last written. */
  holds(name: RecordName, content: unknown): boolean {
    return !this.#damaged.has(name) || JSON.stringify(content) === JSON.stringify(this.#files.get(name));
  }

  /** Reads a record as the host does at startup. */
  load(name: RecordName): Found<unknown> & { readonly isDamaged: boolean } {
    const damaged = this.#damaged.get(name);
    const content = this.#files.get(name);
    if (damaged === undefined)
      return content === undefined
        ? { type: 'missing', isDamaged: false }
        : { type: 'present', content, isDamaged: false };
    const { text, isDamaged } = codecs[name].decode(damaged);
    if (text !== undefined) return { type: 'present', content: JSON.parse(text), isDamaged };
    return { type: isDamaged ? 'damaged' : 'missing', isDamaged: true };
  }

  readLog(name: string): readonly string[] {
    return this.#logs.get(name) ?? [];
  }

  /**
   * Replaces a file, or removes it if `content` is undefined. `done` is called asynchronously and in write order,
   * unless power is lost first.
   */
  replace(name: string, content: unknown, done: (written: Written) => void): void {
    this.#queue(() => {
      this.#damaged.delete(name);
      this.#previous.set(name, this.#files.get(name));
      if (content === undefined) this.#files.delete(name);
      else this.#files.set(name, content);
    }, done);
  }

  append(name: string, record: string, done: (written: Written) => void): void {
    this.#queue(() => {
      const log = this.#logs.get(name) ?? [];
      log.push(record);
      this.#logs.set(name, log);
    }, done);
  }

  truncateLog(name: string, done: (written: Written) => void): void {
    this.#queue(() => this.#logs.delete(name), done);
  }

  /** Drops the pending writes of a daemon that has exited. A random prefix of them reaches the disk. */
  abandon(): void {
    const waiting = [...this.#pending];
    const kept =
      waiting.length === 0 ? 0 : draw(this.#seed, 'torn', this.#machine, this.#writes) % (waiting.length + 1);
    for (const [index, pending] of waiting.entries()) {
      pending.cancelled = true;
      if (index < kept) pending.apply();
    }
    this.#pending.clear();
    this.#freeAt = this.#events.now;
  }

  #queue(apply: () => void, done: (written: Written) => void): void {
    this.#writes += 1;
    if (this.isFull || this.isReadOnly) {
      this.#events.after(1, () => done({ ok: false }));
      return;
    }
    const pending: Pending = { apply, done, cancelled: false };
    this.#pending.add(pending);
    const takes =
      this.flushMs <= 1 ? 1 : between(this.flushMs, 2 * this.flushMs, this.#seed, 'flush', this.#machine, this.#writes);
    this.#freeAt = Math.max(this.#freeAt, this.#events.now) + takes;
    this.#finishAt(this.#freeAt, pending);
  }

  #finishAt(at: number, pending: Pending): void {
    this.#events.at(at, () => {
      if (pending.cancelled || !this.#pending.delete(pending)) return;
      pending.apply();
      pending.done({ ok: true });
    });
  }
}
