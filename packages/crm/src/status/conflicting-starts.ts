/**
 * Checks the operations that a node started while another node was lost and not yet fenced. Both may have started the
 * same resource: with `two_node` both hold quorum, and some resources are configured not to wait for fencing. When the
 * partitions merge, the joining node reports what it started, and escapes fencing only if no other node may be running
 * the same.
 */
import { type Cib, recoveryClass } from '@systole/cib';
import type { Begun } from '../contract/messages.ts';
import { mayRun } from './may-run.ts';
import { isLost } from './node-state.ts';
import { isSingle } from './second-copies.ts';

export const isAnyNodeLost = ({ status }: Cib, self: string): boolean =>
  status.nodes.some((state) => (state.name ?? state.id) !== self && isLost(state));

/**
 * Whether none of `begun` conflicts with another node's resources. `cib` is the other members' CIB before the node
 * joins.
 */
export function isConflictFree(cib: Cib, node: string, begun: readonly Begun[]): boolean {
  const others = cib.status.nodes.filter(({ id, name = id }) => name !== node).flatMap(({ history }) => history);
  return !begun.some(({ resource, operation }) =>
    others.some((history) => {
      if (history.id !== resource || !mayRun(history) || recoveryClass(cib.configuration, resource) === 'stateless')
        return false;
      if (isSingle(cib, resource)) return true;
      return operation === 'promote' && history.operations.some((record) => record.operation === 'promote');
    }),
  );
}
