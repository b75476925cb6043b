/** Where a resource has left data on a local disk, as the nodes report it. */
import { localDataPrefix } from '@systole/cib';
import { cloneOf, type ClusterState, type Node, type PrimitiveInstance } from './cluster-state.ts';

/** The node with the newest data. Each instance of a clone has its own. */
export function localDataNode({ nodes }: ClusterState, instance: PrimitiveInstance): Node | undefined {
  if (cloneOf(instance) !== undefined) return undefined;
  const attribute = localDataPrefix + instance.configId;
  const startedAt = (node: Node): number => Number(node.attributes.get(attribute));
  return nodes.filter((node) => startedAt(node) > 0).sort((a, b) => startedAt(b) - startedAt(a))[0];
}
