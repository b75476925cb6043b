/** Tells the cluster's own copy of a resource from copies that something else has started next to it. */
import { externalStartOf } from '@systole/cib';
import { type History, isActiveRole, type Node } from './cluster-state.ts';

/** The node of the only copy that was not started outside the cluster, if there are several copies. */
export function servingNode(histories: readonly History[]): Node | undefined {
  const active = histories.filter(({ observation }) => isActiveRole(observation.role));
  if (active.length < 2) return undefined;
  const own = active.filter(({ source }) => externalStartOf(source) === undefined);
  return own.length === 1 ? own[0]?.node : undefined;
}
