/** The status asks several questions about the same cluster state, so its constraints are read only once. */
import { readRelations } from '../constraints/read-relations.ts';
import type { Relations } from '../constraints/relations.ts';
import type { ClusterState } from '../observe/cluster-state.ts';

const cache = new WeakMap<ClusterState, Relations>();

export function relationsOf(state: ClusterState): Relations {
  const relations = cache.get(state) ?? readRelations(state);
  cache.set(state, relations);
  return relations;
}
