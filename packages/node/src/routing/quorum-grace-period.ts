/**
 * Whether this node may act, as messaging has said last, and for how long its watchdog is still fed while that is unclear.
 *
 * A change of the membership takes some milliseconds, in which quorum is uncertain. It must not last longer: peers count the
 * watchdog's time-out from this node's last datagram, and must not act before it has run out here.
 */
import type { NodeContext } from './node-context.ts';

const uncertainFeedMs = 1000;
const uncertainFeedTimer = 'node/uncertainFeed';

export class QuorumGracePeriod {
  readonly #context: Pick<NodeContext, 'startTimer' | 'stopTimer'>;
  #isQuorate = false;
  #hasHeldLately = false;
  #hasEverHeld = false;

  constructor(context: Pick<NodeContext, 'startTimer' | 'stopTimer'>) {
    this.#context = context;
  }

  get isQuorate(): boolean {
    return this.#isQuorate;
  }

  /** Since this daemon began. */
  get hasEverHeld(): boolean {
    return this.#hasEverHeld;
  }

  quorumChanged(isHeld: boolean): void {
    if (isHeld) {
      this.#hasEverHeld = true;
      this.#hasHeldLately = true;
      this.#context.stopTimer(uncertainFeedTimer);
    } else if (this.#isQuorate) {
      this.#context.startTimer(uncertainFeedTimer, uncertainFeedMs, () => {
        this.#hasHeldLately = false;
      });
    }
    this.#isQuorate = isHeld;
  }

  /** Quorum is held, or `isLost` is not said yet and it was held a moment ago. */
  mayAct(isLost: boolean): boolean {
    return this.#isQuorate || (!isLost && this.#hasHeldLately);
  }
}
