/**
 * Describes why a node is fenced. Fencing erases the node's history and the reason with it, so the DC records the
 * reason in attributes of the other members.
 */
import {
  type Cib,
  configuredNames,
  fencingFailures,
  type NodeState,
  type OperationRecord,
  whyNotFenced,
  recordsRefusedStop,
} from '@systole/cib';
import { describeOutcome } from '@systole/kernel';
import { nodeState, transientAttributes } from './node-state.ts';
import { lastFailureId } from './operations.ts';

const prefix = '#fenced-';
const codeName = (node: string): string => `#fencing-code-${node}`;
const failureCode = 'operation-failed';

export interface FencingCause {
  readonly text: string;
  /** An operation has failed on the node. */
  readonly isFailure?: true;
}

/** Why a node that is not a member is unclean, and what that means until it is fenced. */
const absences = {
  unseen: ['it has not been seen since the cluster started', ', and may be running resources'],
  left: ['it shut down gracefully, but left resources running', ''],
  lost: ['it was lost without shutting down', ', and its resources may still be running'],
} as const;

/** Only a node that was seen to disappear counts as lost. */
function absenceOf(state: NodeState | undefined): keyof typeof absences {
  if (state?.inCluster === undefined) return 'unseen';
  return state.expected === 'down' ? 'left' : 'lost';
}

export const absenceCause = (cib: Cib, node: string): string => absences[absenceOf(nodeState(cib, node))].join('');

/**
 * `at` is in milliseconds since the Unix epoch. `reason` is the policy engine's, used if nothing better is known. A DC
 * whose stop failed has itself fenced and the next DC finds it lost, but the cause is still the one that the first DC
 * recorded.
 */
export function fencingCause(cib: Cib, node: string, at: number, reason = 'its state is unknown'): FencingCause {
  const state = nodeState(cib, node);
  const absence = { text: absences[absenceOf(state)][0] };
  if (state === undefined) return absence;
  const failure = newestFailure(state, (resource) => whyNotFenced(fencingFailures(cib), resource, node) === undefined);
  if (state.inCluster !== 'true') {
    const text = notedCause(cib, node, at);
    if (text === undefined) return absence;
    if (noteAt(cib, codeName(node), at) !== failureCode) return { text };
    // A failure that is no longer in the node's history caused an earlier fencing, from which it has since returned.
    return failure === undefined ? absence : { text, isFailure: true };
  }
  if (failure === undefined) return { text: reason };
  const { operation, resource, record } = failure;
  const names = configuredNames(cib.configuration);
  const text = `the ${names.operation(resource, operation)} of ${names.of(resource)} failed: ${describeOutcome(record)}`;
  return { text, isFailure: true };
}

/** The node's most relevant failure. A failed stop takes precedence over whatever failed before it. A refused one never causes fencing. */
function newestFailure({ history }: NodeState, mayBeCause: (resource: string) => boolean) {
  const failures = history.flatMap(({ id: resource, operations }) => {
    const record = operations.find(({ id }) => id === lastFailureId(resource));
    if (record === undefined || recordsRefusedStop(record) || !mayBeCause(resource)) return [];
    return { resource, operation: record.operation, record };
  });
  const stops = failures.filter(({ operation }) => operation === 'stop');
  const newest = (a: { readonly record: OperationRecord }, b: { readonly record: OperationRecord }): number =>
    b.record.callId - a.record.callId;
  return (stops.length > 0 ? stops : failures).toSorted(newest)[0];
}

/** The attributes that record a fencing cause. `at` is in milliseconds since the Unix epoch. */
export const causeNote = (
  node: string,
  { text, isFailure }: FencingCause,
  at: number,
): Readonly<Record<string, string | null>> => ({
  [prefix + node]: `${at} ${text}`,
  [codeName(node)]: isFailure === true ? `${at} ${failureCode}` : null,
});

/** The cause that any member has recorded for a fencing of the node at about that time. */
export const notedCause = (cib: Cib, node: string, at: number): string | undefined => noteAt(cib, prefix + node, at);

function noteAt(cib: Cib, name: string, at: number): string | undefined {
  for (const state of cib.status.nodes) {
    const [, notedAt = '', note] = /^(\d+) (.*)$/s.exec(transientAttributes(state).get(name) ?? '') ?? [];
    if (note !== undefined && Math.abs(Number(notedAt) - at) < sameMs) return note;
  }
  return undefined;
}

/** The tolerance for matching a cause to a fencing, which may have been queued behind another. */
const sameMs = 60_000;
