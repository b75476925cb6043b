/**
 * Why a node is fenced, in words. After the fencing the node's history is gone, and the reason with it; so the DC notes the
 * reason in attributes of the other members.
 */
import { type Cib, fencingFailures, type NodeState, type OperationRecord, whyNotFenced } from '@systole/cib';
import { outcomeInWords } from '@systole/kernel';
import { nodeState, transientAttributes } from './node-state.ts';
import { lastFailureId } from './operations.ts';

const prefix = '#fenced-';

/**
 * `at`: milliseconds since 1970. `reason`: the policy engine's own, for what nothing better is known of. A DC whose stop failed
 * has itself fenced, and the next DC finds it lost: the cause is still what the first one has noted.
 */
export function fencingCause(cib: Cib, node: string, at: number, reason = 'its state is unknown'): string {
  const state = nodeState(cib, node);
  if (state === undefined) return absenceCause(cib, node);
  const failure = newestFailure(state, (resource) => whyNotFenced(fencingFailures(cib), resource, node) === undefined);
  if (state.inCluster !== 'true') {
    const noted = notedCause(cib, node, at);
    // A failure that is no longer in its history was the cause of an earlier fencing, from which it has returned.
    const isOutdated = failure === undefined && /^the \S+ of \S+ failed: /.test(noted ?? '');
    return noted === undefined || isOutdated ? absenceCause(cib, node) : noted;
  }
  return failure === undefined
    ? reason
    : `the ${failure.operation} of ${failure.resource} failed: ${outcomeInWords(failure.record)}`;
}

/** Why a node that is not a member is unclean. Only one that was seen to vanish counts as lost. */
export function absenceCause(cib: Cib, node: string): string {
  const state = nodeState(cib, node);
  if (state?.inCluster === undefined) return 'it was not seen since the cluster started, and may run resources';
  return state.expected === 'down'
    ? 'it shut down gracefully, but left resources running'
    : 'it was lost without shutting down, and its resources may still run';
}

/** A stop that failed says more than what failed before it. */
function newestFailure({ history }: NodeState, mayBeCause: (resource: string) => boolean) {
  const failures = history.flatMap(({ id: resource, operations }) => {
    const record = operations.find(({ id }) => id === lastFailureId(resource));
    return record === undefined || !mayBeCause(resource) ? [] : [{ resource, operation: record.operation, record }];
  });
  const stops = failures.filter(({ operation }) => operation === 'stop');
  const newest = (a: { readonly record: OperationRecord }, b: { readonly record: OperationRecord }): number =>
    b.record.callId - a.record.callId;
  return (stops.length > 0 ? stops : failures).toSorted(newest)[0];
}

/** `at`: milliseconds since 1970. */
export const causeNote = (node: string, cause: string, at: number): Readonly<Record<string, string>> => ({
  [prefix + node]: `${at} ${cause}`,
});

/** Why a node was fenced at that time, as some member has it noted. */
export function notedCause(cib: Cib, node: string, at: number): string | undefined {
  for (const state of cib.status.nodes) {
    const [, notedAt = '', cause] = /^(\d+) (.*)$/s.exec(transientAttributes(state).get(prefix + node) ?? '') ?? [];
    if (cause !== undefined && Math.abs(Number(notedAt) - at) < sameMs) return cause;
  }
  return undefined;
}

/** A fencing may wait for another to end before it begins. */
const sameMs = 60_000;
