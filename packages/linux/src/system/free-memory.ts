/**
 * Gives memory back that a thread holds and does not need. V8 keeps the pages of what it has collected for as long as it
 * could use them again, and a daemon that rests never does. After a start that is half of its heap.
 *
 * A collection of this kind costs 4 ms for each megabyte that is in use, in which the thread does nothing else. It is for
 * moments when nobody waits for it.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

/** In a larger heap it would take too long, and the rest would matter little. */
const usedMaxBytes = 48 * 2 ** 20;
/** Less is not worth the time. */
const growthMinBytes = 8 * 2 ** 20;

/** Size of this thread's old generation after the last collection. */
let heldBytes = 0;

/** The young generation is left out: it has a small, fixed limit, and any activity fills it. */
const oldGenerationBytes = (): number =>
  getHeapSpaceStatistics()
    .filter(({ space_name: name }) => !name.startsWith('new_'))
    .reduce((sum, space) => sum + space.physical_space_size, 0);

/** Answers with whether it was worth it. Never is where Node was started without `--expose-gc`. */
export function freeMemory(): boolean {
  // The cost grows with the heap, so the gain must too. Otherwise a few small changes would each pay for a large collection.
  const hasGrown = oldGenerationBytes() >= heldBytes + Math.max(growthMinBytes, heldBytes / 2);
  if (!hasGrown || getHeapStatistics().used_heap_size > usedMaxBytes || globalThis.gc === undefined) return false;
  globalThis.gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  heldBytes = oldGenerationBytes();
  return true;
}

/** An ordinary collection of so much takes some 20 ms. */
const quickMaxBytes = 16 * 2 ** 20;

/** For a thread whose garbage is old when it becomes that: left to itself, V8 lets the heap double first. */
export function collectIfQuick(): void {
  if (getHeapStatistics().used_heap_size <= quickMaxBytes) globalThis.gc?.();
}
