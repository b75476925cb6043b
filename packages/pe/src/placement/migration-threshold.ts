/**
 * Applies `migration-threshold`: whether a resource has failed too often on a node, and which resource is banned as a
 * result.
 */
import { type Instance, type PrimitiveInstance, topOf, type Node } from '../cluster-state/nodes-and-instances.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import { failCount } from '../cluster-state/fail-counts.ts';

/** The fail count, including launched resources, if it has reached `migration-threshold`; otherwise 0. */
export function failCountAtThreshold(clusterState: ClusterState, instance: PrimitiveInstance, node: Node): number {
  if (node.failures.size === 0 || instance.migrationThreshold === 0 || instance.hasIgnoredFailure) return 0;
  const { count } = failCount(clusterState, instance, node, { isEffective: true, withLaunched: true });
  return count > 0 && count >= instance.migrationThreshold ? count : 0;
}

/** The resource to ban: the whole clone for an anonymous instance, otherwise only the failed resource. */
export const resourceToBan = (instance: Instance): Instance => (instance.isUnique ? instance : topOf(instance, false));
