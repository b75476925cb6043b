/**
 * Returns a thread's unused heap memory to the system. V8 keeps freed pages for reuse, but an idle daemon never reuses
 * them. After startup they make up half of the heap.
 *
 * This kind of collection blocks the thread for 4 ms per megabyte in use, so run it only when the thread is idle.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

/** With a larger live heap, the collection would take too long and gain relatively little. */
const usedMaxBytes = 48 * 2 ** 20;
/** The minimum growth that justifies a collection. */
const growthMinBytes = 8 * 2 ** 20;

/** Size of this thread's old generation after the last collection. */
let heldBytes = 0;

/** The young generation is left out: it has a small, fixed limit, and any activity fills it. */
const oldGenerationBytes = (): number =>
  getHeapSpaceStatistics()
    .filter(({ space_name: name }) => !name.startsWith('new_'))
    .reduce((sum, space) => sum + space.physical_space_size, 0);

/**
 * Collects if that is worthwhile, and returns whether it did. Does nothing unless Node was started with `--expose-gc`.
 */
export function freeMemory(): boolean {
  // The cost grows with the heap, so the gain must too. Otherwise a few small changes would each pay for a large collection.
  const hasGrown = oldGenerationBytes() >= heldBytes + Math.max(growthMinBytes, heldBytes / 2);
  if (!hasGrown || getHeapStatistics().used_heap_size > usedMaxBytes || globalThis.gc === undefined) return false;
  globalThis.gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  heldBytes = oldGenerationBytes();
  return true;
}

/** An ordinary collection of a heap of this size takes about 20 ms. */
const quickMaxBytes = 16 * 2 ** 20;

/**
 * Runs an ordinary collection if the heap is small. Meant for threads whose garbage is in the old generation, which V8
 * would let double first.
 */
export function collectIfQuick(): void {
  if (getHeapStatistics().used_heap_size <= quickMaxBytes) globalThis.gc?.();
}
