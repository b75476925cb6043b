/** Lets the subsystems that have no cluster state look up which resources are self-healing. */
import { type Configuration, emptyCib, policyInput, resourceIdOf } from '@systole/cib';
import { primitivesOf } from '../observe/cluster-state.ts';
import { readClusterState } from '../observe/read-cluster-state.ts';

const cache = new WeakMap<Configuration, ReadonlyMap<string, readonly string[]>>();

/**
 * For a self-healing primitive, the ids of all such primitives in its top-level resource; otherwise undefined. All
 * members must agree on this, so date rules are evaluated for a fixed time.
 */
export function selfHealingGroup(configuration: Configuration, resource: string): readonly string[] | undefined {
  let groups = cache.get(configuration);
  if (groups === undefined) {
    const entries = readClusterState(policyInput({ ...emptyCib, configuration }, 'recorded'), {
      now: 0,
      timeZone: 'UTC',
    }).roots.flatMap((root) => {
      const members = primitivesOf(root).filter(({ isSelfHealing }) => isSelfHealing);
      const ids = [...new Set(members.map(({ configId }) => configId))];
      return ids.map((id) => [id, ids] as const);
    });
    cache.set(configuration, (groups = new Map(entries)));
  }
  return groups.get(resourceIdOf(resource));
}
