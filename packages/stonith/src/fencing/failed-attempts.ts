/** Remembers from which nodes a device has recently failed, so that the next operation starts with another node. */
import type { Instant } from '@systole/kernel';
import type { FencingStep } from './choose-device.ts';

/** Long enough for every member of a large cluster to time out once. */
const rememberedMs = 3_600_000;

interface Failure {
  readonly target: string;
  /** `device@peer` */
  readonly pair: string;
  readonly at: Instant;
}

export class FailedAttempts {
  /** Oldest first, with at most one entry per target and pair. */
  #failures: readonly Failure[] = [];

  note(target: string, { device, peer }: FencingStep, isOk: boolean, now: Instant): void {
    const pair = `${device}@${peer}`;
    const others = this.#failures.filter((one) => one.target !== target || one.pair !== pair);
    this.#failures = isOk ? others : [...others, { target, pair, at: now }];
  }

  /** The `device@peer` pairs that have failed for the target, the most recent last. */
  against(target: string, now: Instant): readonly string[] {
    this.#failures = this.#failures.filter(({ at }) => now - at < rememberedMs);
    return this.#failures.filter((one) => one.target === target).map(({ pair }) => pair);
  }
}
