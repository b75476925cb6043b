/**
 * Tracks local pauses, detected as steps that run later than scheduled.
 *
 * Heartbeats announce the longest pause of the last minute, and peers extend their timeout for this node accordingly.
 * With a shorter window, the same node would be falsely suspected again and again. Pauses in the first two seconds
 * after startup are announced for only ten seconds, so that a start does not slow failure detection for a minute. They
 * cannot be ignored altogether: a slow machine would pause again just after joining, be fenced, and repeat that after
 * every boot.
 *
 * A pause longer than `suspect_max`, such as a snapshot, is not announced. No timeout would cover the next one, and
 * announcing it would only delay the detection of a crash.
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

  /** Records that a step ran `lateMs` after its deadline. */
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

  /** The longest pause of the last minute, capped at 900 ms. */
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
