/** How far the standbys are behind, as their primary sees it. It publishes that as the node attribute `NAME-lag`. */
import { byCodeUnit } from '@systole/kernel';

/** Each change is replicated, so a growing lag is reported in growing steps. */
export function roundedLag(seconds: number): number {
  return seconds - (seconds % (seconds < 10 ? 2 : seconds < 60 ? 10 : 60));
}

/**
 * `NODE=SECONDS …` for the standbys that are behind, or undefined if none is.
 *
 * @param sightings When each standby last had everything that the primary had at the monitor before.
 */
export function formatLags(sightings: ReadonlyMap<string, number>, now: number): string | undefined {
  const lags = [...sightings].flatMap(([node, at]) => {
    const seconds = roundedLag(Math.round((now - at) / 1000));
    return seconds > 0 ? `${node}=${seconds}` : [];
  });
  return lags.toSorted(byCodeUnit).join(' ') || undefined;
}
