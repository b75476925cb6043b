/** Completes the configured relations with the rolling restarts that follow from them. */
import { readRelations } from '../constraints/read-relations.ts';
import type { Constraints } from '../constraints/relations.ts';
import type { ClusterState } from '../observe/cluster-state.ts';
import { findRolls } from './rolls.ts';

export function readConstraints(state: ClusterState, mayBeMasked = false): Constraints {
  const relations = readRelations(state);
  return { ...relations, rolls: findRolls(state, relations, mayBeMasked) };
}
