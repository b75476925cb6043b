/**
 * Tracks whether this node may act, and keeps the watchdog fed briefly while quorum is uncertain.
 *
 * Quorum is uncertain for a few milliseconds during every membership change. The grace period must be short: peers
 * count the watchdog timeout from this node's last datagram, and the watchdog must have fired before they act.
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

  /** Whether quorum has been held at any time since the daemon started. */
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

  /** Whether quorum is held, or was held within the grace period and has not been declared lost. */
  mayAct(isLost: boolean): boolean {
    return this.#isQuorate || (!isLost && this.#hasHeldLately);
  }
}
