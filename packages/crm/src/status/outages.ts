/**
 * Finds resources that should be running but are not running anywhere, for alerts. The DC sends the whole list each
 * time, so that the next DC knows what has already been reported.
 */
import { type Cib, resourceIdOf, withClusterFacts, withQuorum } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import { readClusterState, resourceRows } from '@systole/pe';
import type { AlertEvent } from '../contract/alert-event.ts';
import type { Outages } from '../contract/messages.ts';
import { isMeantToRun, type ObservedRow, observedRows } from './observed-rows.ts';

/** `unknown` means that the resource may be running, or is unmanaged. Its last reported state then stands. */
type State = 'up' | 'unknown' | 'down' | 'unwanted';

/** For a resource with several instances, the first state in this list that any instance has applies. */
const precedence: readonly State[] = ['up', 'unknown', 'down', 'unwanted'];

function stateOf({ role, failed, managed, flags }: ObservedRow): State {
  const has = (...names: readonly string[]): boolean => names.some((name) => flags.includes(name));
  if (!isMeantToRun(flags)) return 'unwanted';
  if (has('unclean') || role.endsWith('ing')) return 'unknown';
  if (role !== 'Stopped' && !failed) return 'up';
  return managed || (has('blocked') && role === 'Stopped') ? 'down' : 'unknown';
}

/**
 * The report for the members, or undefined if nothing is or was down. `known` lists the resources that were down at the
 * last check.
 */
export function outagesIn(cib: Cib, known: readonly string[], at: Epoch, timeZone: string): Outages | undefined {
  const clusterState = readClusterState(withClusterFacts(withQuorum(cib, true)), at, { timeZone });
  const rows = observedRows(resourceRows(clusterState, { isComplete: true }), { clusterState, cib, now: at / 1000 });
  const byName = Map.groupBy(rows, ({ id, inside }) => inside ?? resourceIdOf(id));
  const states = new Map(
    [...byName].map(([name, own]) => [name, precedence.find((state) => own.some((row) => stateOf(row) === state))]),
  );
  const wasDown = new Set(known);
  const down = clusterState.options.stopsAll
    ? []
    : [...states].flatMap(([name, state]) =>
        state === 'down' || (state === 'unknown' && wasDown.has(name)) ? [name] : [],
      );
  if (down.length === 0 && known.length === 0) return undefined;
  const begun = down.filter((name) => !wasDown.has(name));
  return { type: 'outages', down, begun, ended: known.filter((name) => states.get(name) === 'up') };
}

/** `id` builds an event's id from its index. */
export const outageEvents = (
  { begun, ended }: Outages,
  dc: string,
  id: (index: number) => string,
): readonly AlertEvent[] =>
  [...begun, ...ended].map((resource, index) => ({
    kind: 'outage',
    id: id(index),
    node: dc,
    resource,
    isOver: index >= begun.length,
  }));
