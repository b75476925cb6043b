/**
 * The node's clocks: a monotonic clock in whole milliseconds for all decisions, and the wall clock for history and
 * logs.
 */
import { epoch, instant, type Epoch, type Instant } from '@systole/kernel';

/** The longest delay that `setTimeout` supports (24.8 days). Longer ones fire immediately. */
const timeoutMaxMs = 2_147_483_647;

export interface HostClock {
  readonly now: () => Instant;
  readonly wall: () => Epoch;
}

export const systemClock: HostClock = {
  now: () => instant(Math.floor(performance.now())),
  wall: () => epoch(Date.now()),
};

/** NTP slewing moves the two clocks apart by less than this between checks. */
const driftMaxMs = 50;

/**
 * Detects that the machine was suspended: the monotonic clock stops during a suspend, but the wall clock does not.
 * Setting the wall clock forward looks the same and must be treated the same.
 */
export class SleepWatch {
  readonly #clock: HostClock;
  /** The offset of the wall clock from the monotonic clock at the last check. */
  #wallAhead: number | undefined;

  constructor(clock: HostClock) {
    this.#clock = clock;
    this.check();
  }

  /** Returns how long the monotonic clock was stopped since the last check, or 0. */
  check(): number {
    const { now, wall } = this.#clock;
    const before = now();
    const wallAhead = wall() - before;
    // The thread was preempted between the two readings, so they are not comparable. The next check will catch up.
    if (now() - before > 1) return 0;
    const slept = wallAhead - (this.#wallAhead ?? wallAhead);
    this.#wallAhead = wallAhead;
    return slept > driftMaxMs ? slept : 0;
  }
}

/**
 * A resettable timer. Postponing it keeps the existing timeout, which re-arms itself when it fires early; the event
 * loop would wake up for a cancelled timeout anyway.
 */
export class Alarm {
  readonly #ring: () => void;
  #timer: NodeJS.Timeout | undefined;
  /** When the underlying timeout fires. `#ringsAt` is when the callback is due. */
  #goesOffAt = 0;
  #ringsAt = 0;

  constructor(ring: () => void) {
    this.#ring = ring;
  }

  /**
   * Schedules the callback after `delayMs`, which has no upper limit. With a delay of 0 or less, it runs as soon as the
   * event loop is free.
   */
  set(delayMs: number): void {
    const now = performance.now();
    this.#ringsAt = now + Math.max(0, delayMs);
    if (this.#timer !== undefined && this.#goesOffAt <= this.#ringsAt) return;
    clearTimeout(this.#timer);
    this.#arm(now);
  }

  clear(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(now: number): void {
    const delayMs = Math.min(Math.ceil(this.#ringsAt - now), timeoutMaxMs);
    this.#goesOffAt = now + delayMs;
    this.#timer = setTimeout(this.#goOff, delayMs);
  }

  readonly #goOff = (): void => {
    this.#timer = undefined;
    const now = performance.now();
    // Timers have millisecond resolution and can fire a fraction early.
    if (now < this.#ringsAt - 1) this.#arm(now);
    else this.#ring();
  };
}
