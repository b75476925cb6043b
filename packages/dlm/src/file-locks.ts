/**
 * POSIX byte-range locks on cluster file systems. Every member of a lockspace applies the same requests in total order
 * and so has the same table. Losing a machine therefore never loses the locks of the others.
 *
 * Requests are deferred while any member of the lockspace is absent, because it could grant a conflicting lock.
 */
import type { FileAnswer, FileLockNote, FileTable, LockMessage, LocksEffect } from './contract.ts';
import {
  close,
  conflict,
  type FileRanges,
  lock,
  noRanges,
  onlyOf,
  type Outcome,
  unlock,
  waitingFor,
} from './ranges.ts';

type LockRequest = Extract<LockMessage, { kind: 'fileLock' }>;

/** Number of log entries after which the log is replaced by a snapshot. */
const notesMax = 10_000;

interface Table {
  /** Number of requests applied. Undefined if this copy is out of date. */
  count: number | undefined;
  files: Map<string, FileRanges>;
  readonly deferred: { readonly from: string; readonly message: LockRequest }[];
  /** The member that is sending its table to those without one. No request is applied until the table arrives. */
  source: string | undefined;
}

interface FileLocksParts {
  readonly self: string;
  readonly emit: (effect: LocksEffect) => void;
  /** Whether all members of the lockspace are present and have agreed on its state. */
  readonly isComplete: (space: string) => boolean;
}

export class FileLocks {
  #parts: FileLocksParts;
  #noted = 0;
  readonly #tables = new Map<string, Table>();
  /** Requests from local programs that have no reply yet. */
  readonly #asked = new Map<string, LockRequest>();

  /** @param saved The log of the previous run, in order. */
  constructor(parts: FileLocksParts, saved: readonly FileLockNote[] = []) {
    this.#parts = { ...parts, emit: () => undefined };
    for (const note of saved) this.#recall(note);
    this.#parts = parts;
  }

  #recall(note: FileLockNote): void {
    if (note.type === 'asked') this.#asked.set(note.message.id, note.message);
    else if (note.type === 'decided') {
      const table = this.#tables.get(note.message.space);
      if (table !== undefined) this.#decide(table, note.from, note.message);
    } else {
      this.#tables.clear();
      this.#asked.clear();
      for (const { space, count, files } of note.tables)
        this.#tables.set(space, { count, files: new Map(files.map(parsed)), deferred: [], source: undefined });
      for (const message of note.asked) this.#asked.set(message.id, message);
    }
  }

  /** Number of requests applied, by lockspace. */
  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(
      [...this.#tables].flatMap(([space, { count }]) => (count === undefined ? [] : [[space, count] as const])),
    );
  }

  has(space: string): boolean {
    return this.#tables.get(space)?.count !== undefined;
  }

  ask(message: LockRequest): void {
    this.#asked.set(message.id, message);
    this.#note({ type: 'asked', message });
  }

  /** Unanswered requests. They are resent in every new view, which is safe because they are idempotent. */
  get unanswered(): readonly LockRequest[] {
    return [...this.#asked.values()];
  }

  /** Drops the deferred requests of the old view. Their senders resend them. */
  viewChanged(): void {
    for (const table of this.#tables.values()) {
      table.deferred.length = 0;
      table.source = undefined;
    }
  }

  /**
   * Brings the tables in sync after a view change. `counts` has each member's request count; the highest count marks
   * the newest table.
   */
  agreed(space: string, counts: ReadonlyMap<string, number | undefined>): void {
    const most = Math.max(...[...counts.values()].map((count) => count ?? -1));
    const newest = [...counts].flatMap(([node, count]) => (count === most ? [node] : []));
    const own = this.#tables.get(space);
    if (own !== undefined && own.count !== undefined && own.count < most) own.count = undefined;
    this.#copy(space, most < 0 ? [] : newest, newest.length === counts.size);
  }

  /** Applies a new lockspace membership. `holding` lists the members that have the table. */
  membersChanged(space: string, members: readonly string[], holding: readonly string[]): void {
    if (!members.includes(this.#parts.self)) {
      this.#tables.delete(space);
      this.#noteAll();
      return;
    }
    const table = this.#tables.get(space);
    if (table?.count !== undefined) {
      table.count += 1;
      for (const [file, ranges] of table.files) this.#keep(table, file, onlyOf(ranges, members));
    }
    const left = holding.filter((node) => members.includes(node));
    this.#copy(space, left, left.length === members.length);
  }

  /** Has the first member that holds the table send it to the others. */
  #copy(space: string, holding: readonly string[], isEverywhere: boolean): void {
    const table = this.#tables.get(space) ?? { count: undefined, files: new Map(), deferred: [], source: undefined };
    this.#tables.set(space, table);
    const [source] = holding.toSorted((a, b) => (a < b ? -1 : 1));
    if (source === undefined) {
      table.count = 0;
      table.files = new Map();
    }
    table.source = isEverywhere ? undefined : source;
    if (table.source === this.#parts.self && table.count !== undefined) {
      const files = [...table.files].map(written);
      this.#parts.emit({ type: 'send', message: { kind: 'fileTable', space, count: table.count, files } });
    }
    this.#noteAll();
    this.run(space);
  }

  received(from: string, { space, count, files }: FileTable): void {
    const table = this.#tables.get(space);
    if (table === undefined || table.source !== from) return;
    table.source = undefined;
    if (table.count === undefined) {
      table.count = count;
      table.files = new Map(files.map(parsed));
      this.#noteAll();
    }
    this.run(space);
  }

  requested(from: string, message: LockRequest): void {
    const table = this.#tables.get(message.space);
    if (table === undefined) return;
    table.deferred.push({ from, message });
    this.run(message.space);
  }

  /** Applies the deferred requests, if the table is current and all members are present. */
  run(space: string): void {
    const table = this.#tables.get(space);
    if (table === undefined || table.count === undefined || table.source !== undefined) return;
    if (table.deferred.length === 0 || !this.#parts.isComplete(space)) return;
    for (const { from, message } of table.deferred.splice(0)) {
      this.#decide(table, from, message);
      // Log after replying: a duplicate reply after a restart is harmless, but a missing one hangs the program.
      this.#note({ type: 'decided', from, message });
    }
  }

  #decide(table: Table, node: string, { id, request }: LockRequest): void {
    table.count = (table.count ?? 0) + 1;
    const { file, owner, pid, isExclusive, isPatient, isClose } = request;
    const ranges = table.files.get(file) ?? noRanges;
    const range = { start: BigInt(request.start), end: BigInt(request.end) };
    const wanted = { node, owner, pid, isExclusive, ...range };
    switch (request.what) {
      case 'query': {
        const held = conflict(ranges, wanted);
        const inTheWay = held && { ...held, start: String(held.start), end: String(held.end) };
        this.#answer(node, id, inTheWay === undefined ? { type: 'done' } : { type: 'held', by: inTheWay });
        break;
      }
      case 'unlock':
        // A process that was killed while waiting gets no reply.
        if (isClose && node === this.#parts.self)
          for (const one of ranges.waiting) if (one.node === node && one.owner === owner) this.#asked.delete(one.id);
        this.#keep(table, file, isClose ? close(ranges, wanted) : unlock(ranges, wanted, range));
        this.#answer(node, id, { type: 'done' });
        break;
      case 'cancel': {
        const cancelled = waitingFor(ranges, wanted);
        // The kernel forgets the lock request, so it must be neither answered nor sent again.
        if (cancelled !== undefined && node === this.#parts.self) this.#asked.delete(cancelled.id);
        const waiting = ranges.waiting.filter((one) => one !== cancelled);
        this.#keep(table, file, { file: { ...ranges, waiting }, granted: [] });
        this.#answer(node, id, { type: cancelled === undefined ? 'refused' : 'cancelled' });
        break;
      }
      case 'lock': {
        const outcome = lock(ranges, { ...wanted, id }, isPatient);
        if (outcome.answer !== 'waits')
          this.#answer(node, id, { type: outcome.answer === 'granted' ? 'done' : 'refused' });
        this.#keep(table, file, outcome);
        break;
      }
    }
  }

  #keep(table: Table, file: string, { file: ranges, granted }: Outcome): void {
    if (ranges.held.length + ranges.waiting.length === 0) table.files.delete(file);
    else table.files.set(file, ranges);
    for (const { node, id } of granted) this.#answer(node, id, { type: 'done' });
  }

  #answer(node: string, id: string, answer: FileAnswer): void {
    if (node !== this.#parts.self || !this.#asked.delete(id)) return;
    this.#parts.emit({ type: 'answerFileLock', id, answer });
  }

  #note(note: FileLockNote): void {
    this.#noted += 1;
    if (this.#noted > notesMax) this.#noteAll();
    else this.#parts.emit({ type: 'saveFileLocks', note });
  }

  #noteAll(): void {
    this.#noted = 0;
    const tables = [...this.#tables].flatMap(([space, { count, files }]) =>
      count === undefined ? [] : [{ space, count, files: [...files].map(written) }],
    );
    this.#parts.emit({ type: 'saveFileLocks', note: { type: 'all', tables, asked: this.unanswered } });
  }
}

type WrittenFile = FileTable['files'][number];

const written = ([file, { held, waiting }]: readonly [string, FileRanges]): WrittenFile => ({
  file,
  held: held.map((one) => ({ ...one, start: String(one.start), end: String(one.end) })),
  waiting: waiting.map((one) => ({ ...one, start: String(one.start), end: String(one.end) })),
});

const parsed = ({ file, held, waiting }: WrittenFile): readonly [string, FileRanges] => [
  file,
  {
    held: held.map((one) => ({ ...one, start: BigInt(one.start), end: BigInt(one.end) })),
    waiting: waiting.map((one) => ({ ...one, start: BigInt(one.start), end: BigInt(one.end) })),
  },
];
