/** Decides which connections of a scan are reported to the node, and when the next scan is due. */
import type { Connection } from '@systole/node';

/** Most connections of a busy server have closed before the next scan, so only this many are reported at first sight. */
export const newPerScanMax = 100;

export const scanPauseMinMs = 1000;
/** The share of one core that the scans of a table may use, while they find changes and while they find none. */
const scanShare = { changing: 0.01, unchanged: 0.0005 } as const;
/** An expensive scan is repeated this soon, although that exceeds the share for an unchanged table. */
const unchangedPauseMaxMs = 15_000;

export class ScanPace {
  #lastCpuMs = 0;

  /** The measurement includes whatever else the daemon did during the scan, so a single high one is ignored. */
  pauseAfter(measuredCpuMs: number, hasChanged: boolean): number {
    const cpuMs = Math.min(measuredCpuMs, this.#lastCpuMs);
    this.#lastCpuMs = measuredCpuMs;
    const unchangedMs = hasChanged ? 0 : Math.min(unchangedPauseMaxMs, cpuMs / scanShare.unchanged);
    return Math.max(scanPauseMinMs, cpuMs / scanShare.changing, unchangedMs);
  }
}

export interface Sighting {
  readonly reported: ReadonlySet<Connection>;
  /** Seen for the first time, and not reported. */
  readonly waiting: ReadonlySet<Connection>;
}

/** Collects one address's connections during a scan. Its memory is bounded by `limit`, and older connections go first. */
export class Selection {
  readonly #previous: Sighting | undefined;
  readonly #limit: number;
  readonly #kept = new Set<Connection>();
  readonly #seenTwice = new Set<Connection>();
  readonly #fresh = new Set<Connection>();

  constructor(previous: Sighting | undefined, limit: number) {
    this.#previous = previous;
    this.#limit = limit;
  }

  add(connection: Connection): void {
    let group = this.#fresh;
    if (this.#previous?.reported.has(connection) === true) group = this.#kept;
    else if (this.#previous?.waiting.has(connection) === true) group = this.#seenTwice;
    if (group.size < this.#limit) group.add(connection);
  }

  /** `isLast` if the address has left this node, so that no scan follows. */
  finish(isLast: boolean): Sighting & { readonly hasChanged: boolean } {
    const fresh = [...this.#fresh];
    const chosen = [...this.#kept, ...this.#seenTwice, ...(isLast ? fresh : fresh.splice(0, newPerScanMax))];
    const reported = new Set(chosen.slice(0, this.#limit));
    const isSame = reported.size === this.#kept.size && reported.size === this.#previous?.reported.size;
    return { reported, waiting: new Set(fresh), hasChanged: !isSame };
  }
}
