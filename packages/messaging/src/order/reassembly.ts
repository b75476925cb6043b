/**
 * Reassembles fragmented messages. The total order is FIFO per origin, so each origin's fragments arrive in sequence,
 * and all survivors hold the same incomplete messages when a view ends.
 *
 * Every member must drop the same oversized messages. The decision therefore depends only on the order itself: the
 * limits are constants, and they apply to the bytes in reassembly across all origins in this view.
 */
import type { OrderedEntry } from '../wire/frames.ts';
import { messageBytesCeiling, reassemblyBytes } from '../wire/limits.ts';

interface Part {
  chunks: Uint8Array[];
  bytes: number;
  dropped: boolean;
}

export class Reassembly {
  readonly #parts = new Map<number, Part>();
  #bytes = 0;

  /**
   * Consumes the next ordered entry. At a last fragment, returns the complete message, or 'dropped' if it exceeded a
   * limit.
   */
  take(entry: OrderedEntry): Uint8Array | 'dropped' | undefined {
    if (entry.first && entry.last) return entry.bytes;
    let part = this.#parts.get(entry.rank);
    if (entry.first || part === undefined) {
      if (part !== undefined) this.#bytes -= part.bytes;
      part = { chunks: [], bytes: 0, dropped: !entry.first };
      this.#parts.set(entry.rank, part);
    }
    const size = entry.bytes.length;
    if (!part.dropped && (part.bytes + size > messageBytesCeiling || this.#bytes + size > reassemblyBytes)) {
      this.#bytes -= part.bytes;
      part.chunks = [];
      part.bytes = 0;
      part.dropped = true;
    }
    if (!part.dropped) {
      part.chunks.push(entry.bytes);
      part.bytes += size;
      this.#bytes += size;
    }
    if (!entry.last) return undefined;
    this.#parts.delete(entry.rank);
    if (part.dropped) return 'dropped';
    this.#bytes -= part.bytes;
    const message = new Uint8Array(part.bytes);
    let at = 0;
    for (const chunk of part.chunks) {
      message.set(chunk, at);
      at += chunk.length;
    }
    return message;
  }
}
