/** Hysteresis for health checks: the state changes only after enough consecutive results. */

/** The number of consecutive failures that mean down, and of consecutive successes that mean up. */
export interface Thresholds {
  readonly down: number;
  readonly up: number;
}

export interface Streak {
  readonly isUp: boolean;
  /** The latest result, and how many times in a row it has occurred. */
  readonly last: boolean | undefined;
  readonly count: number;
}

export function afterResult(before: Streak, ok: boolean, { down, up }: Thresholds): Streak {
  const count = before.last === ok ? before.count + 1 : 1;
  return { isUp: count >= (ok ? up : down) ? ok : before.isUp, last: ok, count };
}
