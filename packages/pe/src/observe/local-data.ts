/** The node whose own disk has the data of a resource. */
import { mayHaveLocalData, nodeFacts, readFact } from '@systole/cib';
import { cloneOf, type ClusterState, type Node, type PrimitiveInstance } from './cluster-state.ts';

/**
 * Until `data-node` has been recorded, a stopped resource belongs to the node that reports the newest data. Each instance of a clone or
 * bundle has its own.
 */
export function localDataNode({ nodes }: ClusterState, instance: PrimitiveInstance): string | undefined {
  const { meta } = instance.definition.settings;
  if (cloneOf(instance) !== undefined || instance.replica !== undefined || !mayHaveLocalData(meta)) return undefined;
  const recorded = meta.get('data-node');
  if (recorded !== undefined && recorded !== '') return recorded;
  if (instance.copies.length > 0) return undefined;
  const startedAt = (node: Node): number => readFact(node.attributes, nodeFacts.localData, instance.configId) ?? 0;
  return nodes.filter((node) => startedAt(node) > 0).sort((a, b) => startedAt(b) - startedAt(a))[0]?.name;
}
