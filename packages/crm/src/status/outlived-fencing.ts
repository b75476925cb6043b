/**
 * What a node does when it finds that the cluster declared it fenced while it kept running. That happens when its
 * watchdog stood still in a suspended virtual machine, or when a fence device or an operator wrongly confirmed the fencing.
 */
import {
  asFencedCopy,
  type Cib,
  mustRunOnce,
  recoveryClass,
  type ResourceHistory,
  watchdogTimeoutMs,
} from '@systole/cib';
import { mayRun } from './may-run.ts';
import { hasHistory, isKnownRun, nodeState } from './node-state.ts';
import { isSingle } from './second-copies.ts';

/** Whether the cluster is certain that nothing runs on the node. */
function isDeclaredDown(cib: Cib, node: string): boolean {
  const state = nodeState(cib, node);
  return state?.inCluster === 'false' && state.expected === 'down' && !hasHistory(state);
}

export interface ReturningNode {
  readonly self: string;
  readonly incarnation: number;
  readonly watchdogMs?: number | undefined;
}

/**
 * Whether the node must carry out the reset that the others have assumed. A graceful stop would be too slow, and would
 * flush outdated data to shared storage. `own` is the CIB that the node had until it adopted the cluster's.
 */
export function owesReset(own: Cib, adopted: Cib, { self, incarnation, watchdogMs }: ReturningNode): boolean {
  if (watchdogMs === 0 || watchdogTimeoutMs(adopted.configuration, 1) === 0) return false;
  if (!isKnownRun(adopted, self, incarnation) || !isDeclaredDown(adopted, self)) return false;
  if (!isKnownRun(own, self, incarnation)) return false;
  return (nodeState(own, self)?.history ?? []).some(
    (history) => mayRun(history) && recoveryClass(own.configuration, history.id) !== 'stateless',
  );
}

/** The history that the node reports when it joins. Copies that have a successor are marked, so that the successor stays. */
export function withFencedCopies(
  cib: Cib,
  node: string,
  found: readonly ResourceHistory[],
): readonly ResourceHistory[] {
  if (!isDeclaredDown(cib, node)) return found;
  const hasSuccessor = (id: string): boolean =>
    isSingle(cib, id) &&
    mustRunOnce(recoveryClass(cib.configuration, id)) &&
    cib.status.nodes.some(({ history }) => history.some((other) => other.id === id && mayRun(other)));
  return found.map((history) => (mayRun(history) && hasSuccessor(history.id) ? asFencedCopy(history) : history));
}
