/**
 * Notices that this node itself was paused: its step came later than it had asked for.
 *
 * The worst lateness of the last minute is announced in heartbeats, and peers give this node that much more time. A
 * shorter memory let the same node be suspected falsely again and again. That of the first two seconds after the start is
 * announced for ten seconds only, or every start would slow detection down for a minute; not at all would be wrong as well:
 * a slow machine was paused once more just after it had joined, was fenced, and did the same after its next boot.
 *
 * A pause beyond `suspect_max`, such as a snapshot, is not announced: no limit would cover the next one, and announcing it
 * would only slow down the detection of a crash.
 */
import { type EngineContext, never } from '../context/engine-context.ts';

const startMs = 2000;
const startCountsMs = 10_000;
const memoryMs = 60_000;
const slots = 12;
const slotMs = memoryMs / slots;
const announcedMax = 900;

export class Stalls {
  readonly #context: EngineContext;
  readonly #worst = new Float64Array(slots + 1);
  readonly #slotOf = new Float64Array(slots + 1).fill(never);
  #worstOfStart = 0;

  constructor(context: EngineContext) {
    this.#context = context;
  }

  /** A step came `lateMs` after it was due. */
  note(lateMs: number): void {
    const { now, startedAt } = this.#context;
    if (lateMs <= 0 || lateMs > this.#context.timing.suspectMaxMs) return;
    if (now - startedAt < startMs) {
      this.#worstOfStart = Math.max(this.#worstOfStart, lateMs);
      return;
    }
    const slot = Math.floor(now / slotMs);
    const index = ((slot % (slots + 1)) + slots + 1) % (slots + 1);
    if (this.#slotOf[index] !== slot) {
      this.#slotOf[index] = slot;
      this.#worst[index] = 0;
    }
    if (lateMs > (this.#worst[index] as number)) this.#worst[index] = lateMs;
  }

  /** The worst of the last minute, at most 900 ms. */
  announced(): number {
    const { now, startedAt } = this.#context;
    const oldest = Math.floor(now / slotMs) - slots;
    let worst = now - startedAt < startCountsMs ? this.#worstOfStart : 0;
    for (let index = 0; index <= slots; index++) {
      if ((this.#slotOf[index] as number) >= oldest) worst = Math.max(worst, this.#worst[index] as number);
    }
    return Math.min(announcedMax, Math.floor(worst));
  }
}
