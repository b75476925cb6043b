/** Judges the state disk by the results of regular test writes. One slow flush is not a problem; several in a row are. */
import type { DiskHealth } from '@systole/cib';

export type DiskProbe =
  | { readonly type: 'written'; readonly tookMs: number }
  /** The test write is still in progress after the given time. */
  | { readonly type: 'waiting'; readonly forMs: number }
  | { readonly type: 'full' }
  | { readonly type: 'failed'; readonly error: string };

/** Three flushes of 5 s: a disk that is only that slow still stores changes. */
const hungMs = 15_000;
/** A disk is slow when this many consecutive probes each took at least this long. */
const slowRules = [
  { probes: 3, ms: 350 },
  { probes: 2, ms: 2000 },
] as const;
/** Number of fast writes after which the disk counts as healthy again. */
const recoveryProbes = 2;

export class DiskVerdict {
  readonly #directory: string;
  #durations: readonly number[] = [];
  #health: DiskHealth | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Undefined: the disk is healthy. The description stays the same for as long as the state does. */
  get health(): DiskHealth | undefined {
    return this.#health;
  }

  take(probe: DiskProbe): void {
    const next = this.#judge(probe);
    if (next?.state !== this.#health?.state) this.#health = next;
  }

  #judge(probe: DiskProbe): DiskHealth | undefined {
    const disk = `the disk under ${this.#directory}`;
    if (probe.type === 'full') return { state: 'full', description: `${disk} is full` };
    if (probe.type === 'failed') return { state: 'failed', description: `${disk} cannot be written: ${probe.error}` };
    if (probe.type === 'waiting') {
      const description = `${disk} is hung: a write has not finished within ${hungMs / 1000} s`;
      return probe.forMs >= hungMs ? { state: 'hung', description } : this.#health;
    }
    const [{ probes: kept, ms: slowMs }] = slowRules;
    const durations = [...this.#durations, probe.tookMs].slice(-kept);
    this.#durations = durations;
    const isSlow =
      this.#health?.state === 'slow'
        ? durations.slice(-recoveryProbes).some((ms) => ms >= slowMs)
        : slowRules.some(({ probes, ms }) => durations.length >= probes && Math.min(...durations.slice(-probes)) >= ms);
    const description = `${disk} is slow: a flush takes ${(probe.tookMs / 1000).toFixed(1)} s`;
    return isSlow ? { state: 'slow', description } : undefined;
  }
}
