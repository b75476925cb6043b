/** Tells the cluster's own copy of a resource from copies that something else has started, or that outlived a fencing. */
import { externalStartOf, isFencedCopy } from '@systole/cib';
import { type History, isActiveRole, type Node } from './cluster-state.ts';

/** The node of the only copy that the cluster expects to be running, if there are several copies. */
export function servingNode(histories: readonly History[]): Node | undefined {
  const active = histories.filter(({ observation }) => isActiveRole(observation.role));
  if (active.length < 2) return undefined;
  const own = active.filter(({ source }) => externalStartOf(source) === undefined && !isFencedCopy(source));
  return own.length === 1 ? own[0]?.node : undefined;
}

/** Such a copy has missed what its successor did, so it must be restarted even if the resource belongs on that node. */
export const hasFencedCopy = (histories: readonly History[], node: Node): boolean =>
  histories.some((history) => history.node === node && isFencedCopy(history.source));
