/**
 * A machine's disk as its daemon sees it: named files replaced as a whole, and named logs that grow.
 *
 * The host writes aside, flushes, renames and flushes the folder, so a file is the old one or the new one; what a power
 * cut does is decide which. An unflushed tail of a log may be lost or torn in the middle of a record; the last good
 * record is then the end. Full or read-only: writes fail. Slow: the flush takes long.
 */
import { decodeSlot, encodeRecord, encodeSlot, type Found, newestRecord, newestSlot } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, draw } from '../../determinism/random-choices.ts';
import type { Loss, RecordName } from '../../plan/fault.ts';

/** The two files of a record; undefined: it is not there. */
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
  /** What stood there before. */
  readonly #previous = new Map<string, unknown>();
  /** Records whose files are not what was written. */
  readonly #harmed = new Map<string, RecordFiles>();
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

  /** Another machine's disk with the same files, as they are now. */
  copyFor(machine: number): Disk {
    const copy = new Disk(this.#seed, machine, this.#events);
    for (const [name, content] of this.#files) copy.#files.set(name, structuredClone(content));
    return copy;
  }

  /** Flushes take between so many and twice so many milliseconds from now on; one that becomes quick catches up at once. */
  set flushMs(flushMs: number) {
    this.#flushMs = flushMs;
    if (flushMs > 1) return;
    this.#freeAt = this.#events.now;
    for (const pending of this.#pending) this.#finishAt((this.#freeAt += 1), pending);
  }

  read(name: string): unknown {
    return this.#files.get(name);
  }

  /**
   * A sector of a record rots: in one of its two files, or in both. What is read afterwards is for the host's own code to
   * say; a new record in its place is whole again.
   */
  rot(name: RecordName, isTotal: boolean): void {
    const content = this.#files.get(name);
    if (content === undefined) return;
    const which = draw(this.#seed, 'rotCopy', this.#machine, this.#writes) % 2;
    const files = [0, 1].map((file) => {
      const bytes = codecs[name].encode(JSON.stringify(content), 2);
      if (!isTotal && file !== which) return bytes;
      // One digit is another, in each half: what is still valid JSON is the worst of rot.
      const half = Math.ceil(bytes.length / 2);
      for (const from of [0, half]) {
        const digits = [...bytes.subarray(from, from + half).keys()].filter((at) => isDigit(bytes[from + at] ?? 0));
        const at = from + (digits[draw(this.#seed, 'rotAt', this.#machine, this.#writes) % digits.length] ?? 0);
        bytes[at] = (bytes[at] ?? 0) ^ 1;
      }
      return bytes;
    });
    this.#harmed.set(name, files);
  }

  /** A power cut or a person leaves a record's files as they should not be. */
  lose(name: RecordName, loss: Loss): void {
    const content = this.#files.get(name);
    if (content === undefined) return;
    const bytes = codecs[name].encode(JSON.stringify(content), 2);
    const previous = codecs[name].encode(JSON.stringify(this.#previous.get(name) ?? content), 1);
    const cut = bytes.subarray(0, draw(this.#seed, 'cutAt', this.#machine, this.#writes) % Math.ceil(bytes.length / 3));
    this.#harmed.set(name, { gone: [undefined, undefined], cut: [cut, cut], old: [previous, bytes] }[loss]);
  }

  /** Whether this is what was written last. */
  holds(name: RecordName, content: unknown): boolean {
    return !this.#harmed.has(name) || JSON.stringify(content) === JSON.stringify(this.#files.get(name));
  }

  /** A record as the host finds it at a start. */
  load(name: RecordName): Found<unknown> & { readonly isHarmed: boolean } {
    const harmed = this.#harmed.get(name);
    const content = this.#files.get(name);
    if (harmed === undefined)
      return content === undefined
        ? { type: 'missing', isHarmed: false }
        : { type: 'present', content, isHarmed: false };
    const { text, isDamaged } = codecs[name].decode(harmed);
    if (text !== undefined) return { type: 'present', content: JSON.parse(text), isHarmed: isDamaged };
    return { type: isDamaged ? 'damaged' : 'missing', isHarmed: true };
  }

  readLog(name: string): readonly string[] {
    return this.#logs.get(name) ?? [];
  }

  /** `content` undefined removes the file. `done` comes later, in the order of the writes, unless the power goes first. */
  replace(name: string, content: unknown, done: (written: Written) => void): void {
    this.#queue(() => {
      this.#harmed.delete(name);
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

  /** The daemon is gone: its writes are not waited for. Those in flight are on disk or not, in order up to some point. */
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
