/**
 * The filter that history commands apply: a time range, a set of nodes and an exclusion pattern. It lasts until the
 * interactive shell or script exits. `report` and `availability` ignore it.
 */
import type { GatheredPart } from '@systole/api';

export interface HistoryFilter {
  /** Unix time in milliseconds. */
  readonly from?: number;
  readonly to?: number;
  /** Include only events reported by these nodes. */
  readonly nodes?: readonly string[];
  /** Exclude events whose name or text matches. */
  readonly exclude?: RegExp;
}

/** Applies the filter to the events of each node. */
export function applyFilter(filter: HistoryFilter, parts: readonly GatheredPart[]): readonly GatheredPart[] {
  const { from = 0, to = Number.MAX_SAFE_INTEGER, nodes, exclude } = filter;
  return parts
    .filter(({ node }) => nodes === undefined || nodes.includes(node))
    .map(({ events = [], ...part }) => ({
      ...part,
      events: events.filter(
        ({ at, event, text }) => at >= from && at <= to && !(exclude?.test(`${event} ${text}`) ?? false),
      ),
    }));
}
