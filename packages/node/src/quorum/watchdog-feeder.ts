/**
 * Feeds the watchdog for as long as this node may live, and resets the machine itself where there is no watchdog.
 *
 * The node may live while it may act, or while nothing runs on it. "May act" is asked twice: of the node, which knows what it
 * was told last, and of messaging directly (`isQuorumHeldNow`), since a node that is told nothing new would believe the old for ever.
 *
 * A node with disks must moreover have read them lately: peers take a reset message that it has not seen for obeyed. The one
 * exception is quorum that no other partition can have, as in sbd: then only this partition can fence it, and the node feeds as
 * long as that has not been ordered.
 */

/** How often to look: a fraction of any countdown; drivers go down to a second. */
export const feedEveryMs = 250;

export interface WatchdogFeederParts {
  readonly watchdog?: { readonly feed: () => void; readonly disarm: () => void };
  /** Seconds of the watchdog; without one, as long as the node may go on where a watchdog would have had it reset. */
  readonly countdownS: number;
  readonly disks?: { readonly isReachable: () => boolean };
  readonly node: {
    readonly mayFeedWatchdog: boolean;
    /** Others may take this machine's silence for its reset. */
    readonly isWatchdogReliedOn: boolean;
    /** No other partition can have quorum beside this one. */
    readonly isQuorumExclusive: boolean;
    /** Its own partition has it fenced. */
    readonly isBeingFenced: boolean;
  };
  readonly isQuorumHeldNow: () => boolean;
  readonly nowMs: () => number;
  /** Resets this machine, which has no watchdog to do it. */
  readonly die: (reason: string) => void;
  readonly problem: (error: unknown) => void;
}

export class WatchdogFeeder {
  readonly #parts: WatchdogFeederParts;
  #quorumAtMs: number;
  #reachableAtMs: number;
  #isWithheld = false;

  constructor(parts: WatchdogFeederParts) {
    this.#parts = parts;
    this.#quorumAtMs = parts.nowMs();
    this.#reachableAtMs = parts.nowMs();
  }

  /** From here on nothing is fed: this machine is to go down. */
  withhold(): void {
    this.#isWithheld = true;
  }

  /** Feeds if it may. */
  feedIfAllowed(): void {
    const { watchdog, disks, node, nowMs, countdownS } = this.#parts;
    const now = nowMs();
    const isHeld = this.#parts.isQuorumHeldNow();
    if (isHeld) this.#quorumAtMs = now;
    const isSpared = (): boolean => isHeld && node.isQuorumExclusive && !node.isBeingFenced;
    const isWithinReach = disks === undefined || disks.isReachable() || isSpared();
    if (isWithinReach) this.#reachableAtMs = now;
    if (
      !isWithinReach &&
      watchdog === undefined &&
      now - this.#reachableAtMs > countdownS * 1000 &&
      !this.#isWithheld
    ) {
      this.withhold();
      const why = isHeld && node.isBeingFenced ? 'it is being fenced' : 'it has no quorum';
      this.#parts.die(`its disks cannot be read, and ${why}`);
    }
    // Where services run, quorum must have been confirmed within the last countdown; the watchdog then runs for one more.
    const isSure = !node.isWatchdogReliedOn || now - this.#quorumAtMs < countdownS * 1000;
    if (this.#isWithheld || !node.mayFeedWatchdog || !isSure || !isWithinReach) return;
    try {
      watchdog?.feed();
    } catch (error) {
      this.#parts.problem(error);
    }
  }

  /** Peers do not wait for the reset of a node that has left in order; the watchdog of one that has not must stay armed. */
  stop(hasLeftInOrder: boolean): void {
    if (hasLeftInOrder) this.#parts.watchdog?.disarm();
  }
}
