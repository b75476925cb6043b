/**
 * Keeps an observer from mistaking a rate limit, which its own probes have tripped, for an outage of one node. A failure counts only
 * at a connection rate that the node has accepted before. At a higher rate, the probes pause, and the next attempt decides.
 */
import { probeIntervalMs } from './timing.ts';

/** Firewalls commonly count over 30 s or a minute. The margin keeps regular attempts away from the edges. */
const windowsMs = [35_000, 65_000];
const pauseMs = Math.max(...windowsMs);
const slowdownMax = 4;
/** After this time, the regular rate is tried again. */
const slowdownMs = 3_600_000;

export class Pacer {
  /** The times of the recent connections. */
  #sent: readonly number[] = [];
  /** For each window, the connections up to the latest round, and the most that the node has accepted. */
  #counts: readonly number[] = [];
  #accepted: readonly number[] = windowsMs.map(() => 0);
  /** Whether a failure in the latest round can be the result of a rate limit. */
  #mayBeLimited = false;
  #isPaused = false;
  #hasRested = false;
  /** The recent pauses that have ended with a success. A single one may have been a brief outage. */
  #trips = { count: 0, until: -Infinity };

  /** An urgent round ignores a slowdown, but not a pause. */
  isDue(now: number, isUrgent: boolean): boolean {
    const idleMs = now - (this.#sent.at(-1) ?? -Infinity);
    if (this.#isPaused) return idleMs >= pauseMs;
    const factor = this.#factor(now);
    return isUrgent || factor === 1 || idleMs > (factor - 0.5) * probeIntervalMs;
  }

  #factor(now: number): number {
    return Math.min(2 ** Math.max(0, this.#tripCount(now) - 1), slowdownMax);
  }

  #tripCount(now: number): number {
    return now < this.#trips.until ? this.#trips.count : 0;
  }

  begin(connections: number, now: number): void {
    const recent = this.#sent.filter((at) => now - at < pauseMs);
    this.#sent = [...recent, ...Array.from({ length: connections }, () => now)];
    this.#counts = windowsMs.map((windowMs) => this.#sent.filter((at) => now - at < windowMs).length);
    this.#hasRested = recent.length === 0;
    const isRecord = this.#counts.some((count, index) => count > (this.#accepted[index] ?? 0));
    this.#mayBeLimited = !this.#hasRested && (this.#isPaused || isRecord || this.#factor(now) > 1);
  }

  /** The round had a success, and no new failure. If a pause was all it took, the earlier rate was not accepted after all. */
  succeeded(now: number): void {
    if (this.#isPaused && this.#hasRested) {
      this.#trips = { count: this.#tripCount(now) + 1, until: now + slowdownMs };
      this.#accepted = this.#counts;
    }
    this.#isPaused = false;
    this.#accepted = this.#accepted.map((most, index) => Math.max(most, this.#counts[index] ?? 0));
  }

  /** The round had a new failure. Returns whether it counts. If not, a pause begins. */
  failed(): boolean {
    this.#isPaused = this.#mayBeLimited;
    return !this.#isPaused;
  }

  /** The round had no result that says anything about the rate. */
  skipped(): void {
    this.#isPaused &&= !this.#hasRested;
  }
}
