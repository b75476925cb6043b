/**
 * Unguarded nodes, on which resources may be running without a watchdog. A daemon that shuts down disarms the watchdog,
 * even if resources keep running (in maintenance, or unmanaged). Nothing resets such a node any more, so only a fence
 * device or an operator can confirm that its resources have stopped.
 */
import { type Cib, clusterOption, mayLeaveServices, type NodeState } from '@systole/cib';
import { mayRun } from './may-run.ts';
import { hasHistory } from './node-state.ts';
import { disconnect } from './remote-nodes.ts';
import { isOccupied, removedNodes } from './removed-nodes.ts';

const markKey = 'systole-unguarded';

/**
 * Whether resources may be running on the node without a daemon or watchdog. Either it was seen to leave them running,
 * or it may have done so when no other member remained to see it.
 */
export const isUnguarded = (state: NodeState): boolean =>
  state.other?.[markKey] === 'true' || (state.inCluster === 'false' && state.expected === 'down' && hasHistory(state));

/**
 * The node states that remain true after the whole cluster has stopped, and are therefore saved to disk: those of nodes
 * that left resources running, and of removed remote and guest nodes. While anything is unmanaged, members that leave
 * after this one may leave resources running too.
 */
export function persistentNodeStates(cib: Cib, hasPendingChanges = false): readonly NodeState[] {
  // Without startup fencing, absent nodes count as down whatever they are running. The operator accepts that risk.
  const mayLeave = mayLeaveServices(cib.configuration) && clusterOption(cib.configuration, 'startup-fencing');
  // A change that is stored but not yet applied may remove any node.
  const removed = hasPendingChanges ? cib.status.nodes.filter((state) => isOccupied(cib, state)) : removedNodes(cib);
  return cib.status.nodes.flatMap((state): readonly NodeState[] => {
    if (removed.includes(state)) return [{ ...disconnect(state), history: state.history.filter(mayRun) }];
    if (isUnguarded(state)) return [state];
    if (!mayLeave || state.inCluster !== 'true' || state.isRemote === true) return [];
    const { id, name } = state;
    return [
      {
        id,
        ...(name === undefined ? {} : { name }),
        other: { [markKey]: 'true' },
        transientAttributes: [],
        history: [],
      },
    ];
  });
}
