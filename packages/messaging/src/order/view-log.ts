/**
 * This node's log of one view: entries by sequence number, and their watermarks.
 *
 *     base ≤ delivered, stable        entries up to base are discarded: they are stable and have been delivered
 *     received                        all entries up to here have been received
 *     highest                         the highest sequence number known to exist
 */
import type { OrderedEntry, Range } from '../wire/frames.ts';
import { windowEntries } from '../wire/limits.ts';

export interface LogEntry extends OrderedEntry {
  /** The complete message. Set on its last fragment, once all earlier entries have been received. */
  message: Uint8Array | undefined;
  /** The message exceeded the reassembly limit. Every member reaches the same conclusion, and none delivers it. */
  dropped: boolean;
}

export class ViewLog {
  readonly #entries = new Map<number, LogEntry>();
  base = 0;
  received = 0;
  highest = 0;
  bytes = 0;

  get size(): number {
    return this.#entries.size;
  }

  /** The highest sequence number that the flow-control window makes possible. */
  get reach(): number {
    return this.received + 2 * windowEntries;
  }

  get(sequence: number): LogEntry | undefined {
    return this.#entries.get(sequence);
  }

  /** Returns false if the entry is a duplicate or lies beyond `reach`. */
  store(sequence: number, entry: OrderedEntry): boolean {
    if (sequence <= this.received || sequence > this.reach || this.#entries.has(sequence)) {
      return false;
    }
    this.#entries.set(sequence, {
      rank: entry.rank,
      local: entry.local,
      service: entry.service,
      kind: entry.kind,
      first: entry.first,
      last: entry.last,
      bytes: entry.bytes,
      message: undefined,
      dropped: false,
    });
    this.bytes += entry.bytes.length;
    if (sequence > this.highest) this.highest = sequence;
    return true;
  }

  /** Advances `received` by one if the next entry is present, and returns that entry. */
  advance(): LogEntry | undefined {
    const entry = this.#entries.get(this.received + 1);
    if (entry !== undefined) this.received += 1;
    return entry;
  }

  /** Returns up to `limit` ranges of entries that are present beyond `received`. */
  beyond(limit: number): Range[] {
    const ranges: Range[] = [];
    let from = 0;
    for (let sequence = this.received + 1; sequence <= this.highest + 1; sequence++) {
      const held = this.#entries.has(sequence);
      if (held && from === 0) from = sequence;
      if (!held && from !== 0) {
        ranges.push({ from, to: sequence - 1 });
        from = 0;
        if (ranges.length === limit) break;
      }
    }
    return ranges;
  }

  /** Returns up to `limit` ranges of entries that are missing, up to sequence number `last`. */
  missing(last: number, limit: number): Range[] {
    const ranges: Range[] = [];
    let from = 0;
    for (let sequence = this.received + 1; sequence <= last + 1; sequence++) {
      const lacks = sequence <= last && !this.#entries.has(sequence);
      if (lacks && from === 0) from = sequence;
      if (!lacks && from !== 0) {
        ranges.push({ from, to: sequence - 1 });
        from = 0;
        if (ranges.length === limit) break;
      }
    }
    return ranges;
  }

  /** Discards entries up to `upTo`, which must be both stable and delivered. */
  forget(upTo: number): void {
    for (let sequence = this.base + 1; sequence <= upTo; sequence++) {
      const entry = this.#entries.get(sequence);
      if (entry === undefined) continue;
      this.bytes -= entry.bytes.length;
      this.#entries.delete(sequence);
    }
    if (upTo > this.base) this.base = upTo;
  }
}
