/**
 * A failure is dated by the clock of its node, and expires by that of the DC. If the node's clock was ahead, the failure
 * would outlast `failure-timeout` by as much, so the DC changes its date to the present.
 */
import type { Cib } from '@systole/cib';
import { transientAttributes } from './node-state.ts';

/** Clocks that differ by less are left alone. */
const toleranceS = 5;

/** The corrected `last-failure` attributes of each node that has any in the future. */
export function futureFailures({ status }: Cib, nowS: number): ReadonlyMap<string, Readonly<Record<string, string>>> {
  return new Map(
    status.nodes.flatMap((state) => {
      const corrected = [...transientAttributes(state)]
        .filter(([name, value]) => name.startsWith('last-failure-') && Number(value) > nowS + toleranceS)
        .map(([name]) => [name, String(nowS)] as const);
      return corrected.length === 0 ? [] : [[state.name ?? state.id, Object.fromEntries(corrected)] as const];
    }),
  );
}
