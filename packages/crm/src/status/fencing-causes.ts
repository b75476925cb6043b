/**
 * Describes why a node is fenced. Fencing erases the node's history and the reason with it, so the DC records the
 * reason in attributes of the other members.
 */
import { type Cib, fencingFailures, type NodeState, type OperationRecord, whyNotFenced } from '@systole/cib';
import {
  describeOutcome,
  failedOperationCause,
  isFailedOperationCause,
  isRefusedStop,
  lostNodeCause,
} from '@systole/kernel';
import { nodeState, transientAttributes } from './node-state.ts';
import { lastFailureId } from './operations.ts';

const prefix = '#fenced-';

/**
 * `at` is in milliseconds since the Unix epoch. `reason` is the policy engine's, used if nothing better is known. A DC
 * whose stop failed has itself fenced and the next DC finds it lost, but the cause is still the one that the first DC
 * recorded.
 */
export function fencingCause(cib: Cib, node: string, at: number, reason = 'its state is unknown'): string {
  const state = nodeState(cib, node);
  if (state === undefined) return absenceCause(cib, node);
  const failure = newestFailure(state, (resource) => whyNotFenced(fencingFailures(cib), resource, node) === undefined);
  if (state.inCluster !== 'true') {
    const noted = notedCause(cib, node, at);
    // A failure that is no longer in the node's history caused an earlier fencing, from which it has since returned.
    const isOutdated = failure === undefined && isFailedOperationCause(noted ?? '');
    return noted === undefined || isOutdated ? absenceCause(cib, node) : noted;
  }
  return failure === undefined
    ? reason
    : failedOperationCause(failure.operation, failure.resource, describeOutcome(failure.record));
}

/** Why a node that is not a member is unclean. Only a node that was seen to disappear counts as lost. */
export function absenceCause(cib: Cib, node: string): string {
  const state = nodeState(cib, node);
  if (state?.inCluster === undefined)
    return 'it has not been seen since the cluster started, and may be running resources';
  return state.expected === 'down' ? 'it shut down gracefully, but left resources running' : lostNodeCause;
}

/** The node's most relevant failure. A failed stop takes precedence over whatever failed before it. A refused one never causes fencing. */
function newestFailure({ history }: NodeState, mayBeCause: (resource: string) => boolean) {
  const failures = history.flatMap(({ id: resource, operations }) => {
    const record = operations.find(({ id }) => id === lastFailureId(resource));
    if (record === undefined || isRefusedStop(record.exitReason) || !mayBeCause(resource)) return [];
    return { resource, operation: record.operation, record };
  });
  const stops = failures.filter(({ operation }) => operation === 'stop');
  const newest = (a: { readonly record: OperationRecord }, b: { readonly record: OperationRecord }): number =>
    b.record.callId - a.record.callId;
  return (stops.length > 0 ? stops : failures).toSorted(newest)[0];
}

/** The attribute that records a fencing cause. `at` is in milliseconds since the Unix epoch. */
export const causeNote = (node: string, cause: string, at: number): Readonly<Record<string, string>> => ({
  [prefix + node]: `${at} ${cause}`,
});

/** The cause that any member has recorded for a fencing of the node at about that time. */
export function notedCause(cib: Cib, node: string, at: number): string | undefined {
  for (const state of cib.status.nodes) {
    const [, notedAt = '', cause] = /^(\d+) (.*)$/s.exec(transientAttributes(state).get(prefix + node) ?? '') ?? [];
    if (cause !== undefined && Math.abs(Number(notedAt) - at) < sameMs) return cause;
  }
  return undefined;
}

/** The tolerance for matching a cause to a fencing, which may have been queued behind another. */
const sameMs = 60_000;
