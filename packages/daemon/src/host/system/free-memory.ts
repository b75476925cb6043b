/**
 * Gives memory back that a thread holds and does not need. V8 keeps the pages of what it has collected for as long as it
 * could use them again, and a daemon that rests never does. After a start that is half of its heap.
 *
 * A collection of this kind costs 4 ms for each megabyte that is in use, in which the thread does nothing else. It is for
 * moments when nobody waits for it.
 */
import { getHeapStatistics } from 'node:v8';

/** In a larger heap it would take too long, and the rest would matter little. */
const usedMaxBytes = 48 * 2 ** 20;
/** Less is not worth the time. */
const growthMinBytes = 8 * 2 ** 20;

/** What this thread's heap held after the last time. */
let heldBytes = 0;

/** Answers with whether it was worth it. Never is where Node was started without `--expose-gc`. */
export function freeMemory(): boolean {
  const { total_physical_size: held, used_heap_size: used } = getHeapStatistics();
  if (used > usedMaxBytes || held < heldBytes + growthMinBytes || globalThis.gc === undefined) return false;
  globalThis.gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  heldBytes = getHeapStatistics().total_physical_size;
  return true;
}

/** An ordinary collection of so much takes some 20 ms. */
const quickMaxBytes = 16 * 2 ** 20;

/** For a thread whose garbage is old when it becomes that: left to itself, V8 lets the heap double first. */
export function collectIfQuick(): void {
  if (getHeapStatistics().used_heap_size <= quickMaxBytes) globalThis.gc?.();
}
