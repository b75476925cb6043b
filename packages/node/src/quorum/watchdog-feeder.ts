/**
 * Feeds the watchdog for as long as this node may keep running. Without a watchdog, resets the machine directly.
 *
 * The node may keep running while it may act, or while no service runs on it. Quorum is checked twice: in the node's
 * last known state, and directly with messaging (`isQuorumHeldNow`), because a node that receives no updates would
 * otherwise trust stale state forever.
 *
 * A node with fencing disks must also have read them recently, because peers assume that a reset message was obeyed
 * even if the node never saw it. As in sbd, the one exception is quorum that no other partition can have. Only this
 * partition can then fence the node, so it keeps feeding until that is requested.
 *
 * A software watchdog stands still while its virtual machine is suspended. A node that finds its watchdog unfed for as
 * long as the others wait has outlived its fencing, and resets itself instead of feeding it.
 */

/** Interval between checks. It must be well below the shortest watchdog timeout, which is one second. */
export const feedEveryMs = 250;

export interface WatchdogFeederParts {
  readonly watchdog?: { readonly feed: () => void; readonly disarm: () => void };
  /** The watchdog's timeout in seconds. Without a watchdog, the delay before the node resets itself. */
  readonly countdownS: number;
  readonly disks?: { readonly isReachable: () => boolean };
  readonly node: {
    readonly mayFeedWatchdog: boolean;
    /** Whether peers may assume that this machine has reset once it falls silent. */
    readonly isWatchdogReliedOn: boolean;
    /** How long peers wait before they assume that; 0 if they never do. */
    readonly watchdogFencingMs: number;
    /** Whether no other partition can have quorum at the same time. */
    readonly isQuorumExclusive: boolean;
    /** Whether the node's own partition has requested its fencing. */
    readonly isBeingFenced: boolean;
  };
  readonly isQuorumHeldNow: () => boolean;
  readonly nowMs: () => number;
  /** A clock that also counts the time in which the machine was asleep. Default: `nowMs`. */
  readonly uptimeMs?: () => number;
  /** Resets the machine, because the watchdog should have done so already. */
  readonly overdue: (reason: string) => void;
  /** Resets the machine. Used if there is no watchdog. */
  readonly die: (reason: string) => void;
  readonly problem: (error: unknown) => void;
  /** Called with the reason when feeding stops, so that the machine will reset, and without one when it resumes. */
  readonly starving?: (reason: string | undefined) => void;
}

export class WatchdogFeeder {
  readonly #parts: WatchdogFeederParts;
  #quorumAtMs: number;
  #reachableAtMs: number;
  #fedAtMs: number;
  #isWithheld = false;
  #obstacle: string | undefined;

  constructor(parts: WatchdogFeederParts) {
    this.#parts = parts;
    this.#quorumAtMs = parts.nowMs();
    this.#reachableAtMs = parts.nowMs();
    this.#fedAtMs = this.#uptimeMs();
  }

  /** Stops feeding permanently, so that the machine resets. */
  withhold(): void {
    this.#isWithheld = true;
  }

  /** Feeds the watchdog if all conditions hold. */
  feedIfAllowed(): void {
    const { watchdog, disks, node, nowMs, countdownS } = this.#parts;
    const now = nowMs();
    const uptimeMs = this.#uptimeMs();
    this.#resetIfOverdue(uptimeMs - this.#fedAtMs);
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
    // While services run, quorum must have been confirmed within the last timeout. The watchdog then fires one timeout
    // later.
    const isSure = !node.isWatchdogReliedOn || now - this.#quorumAtMs < countdownS * 1000;
    if (this.#isWithheld) return;
    const isQuorumLacking = !node.mayFeedWatchdog || !isSure;
    const withoutQuorum =
      isQuorumLacking && watchdog !== undefined ? 'it had no quorum and had not stopped its services' : undefined;
    const obstacle = isWithinReach ? withoutQuorum : 'it could not read its fencing disks';
    if (obstacle !== this.#obstacle) this.#parts.starving?.(obstacle);
    this.#obstacle = obstacle;
    if (isQuorumLacking || !isWithinReach) return;
    this.#fedAtMs = uptimeMs;
    try {
      watchdog?.feed();
    } catch (error) {
      this.#parts.problem(error);
    }
  }

  #uptimeMs(): number {
    return (this.#parts.uptimeMs ?? this.#parts.nowMs)();
  }

  #resetIfOverdue(unfedMs: number): void {
    const { watchdog, node, countdownS, overdue } = this.#parts;
    if (watchdog === undefined || this.#isWithheld || unfedMs <= countdownS * 1000) return;
    const waitMs = node.watchdogFencingMs;
    if (waitMs === 0 || unfedMs < waitMs || !node.isWatchdogReliedOn) return;
    this.withhold();
    overdue(
      `it was suspended, so its watchdog was not fed for ${Math.round(unfedMs / 1000)} s, ` +
        `and the other nodes take over its services after ${Math.round(waitMs / 1000)} s`,
    );
  }

  /** Disarms the watchdog only after a graceful departure. Otherwise peers rely on the reset. */
  stop(hasLeftInOrder: boolean): void {
    if (hasLeftInOrder) this.#parts.watchdog?.disarm();
  }
}
