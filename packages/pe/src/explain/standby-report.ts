/** Describes the instances that a hot standby is missing, and what keeps instances from starting. */
import { INFINITY } from '@systole/cib';
import type { Relations } from '../constraints/relations.ts';
import { type CloneInstance, type ClusterState, type Node, topOf } from '../observe/cluster-state.ts';
import { isHotStandby } from '../observe/hot-standby.ts';
import { neededServicesDown } from '../rolling/needed-services.ts';
import { isAvailable, nodesFor } from '../rolling/rolls.ts';
import { relationsOf } from './cached-relations.ts';

interface ImpairedStandby {
  readonly resource: string;
  readonly waitsFor: readonly string[];
  readonly missing: readonly string[];
}

/** The services that are down, and without which the resource cannot start. */
export const startBlockers = (state: ClusterState, id: string): readonly string[] =>
  neededServicesDown(state, relationsOf(state), state.instancesByConfigId.get(id) ?? []);

/** The nodes that have no instance of a running clone, although its constraints and `clone-max` allow one. */
function vacantNodes(state: ClusterState, relations: Relations, clone: CloneInstance): readonly Node[] {
  const { activeNodes, isDisabled, max } = clone;
  if (isDisabled || activeNodes.length === 0 || activeNodes.length >= max) return [];
  const bans = relations.locations
    .filter(({ resource }) => topOf(resource, true) === clone)
    .flatMap(({ scores }) => scores.filter(({ score }) => score < 0));
  const colocations = relations.colocations.filter(
    ({ dependent, score }) => topOf(dependent, true) === clone && Math.abs(score) >= INFINITY,
  );
  return nodesFor(state, relations, clone).filter(
    (node) =>
      isAvailable(node) &&
      !activeNodes.includes(node) &&
      !bans.some((ban) => ban.node === node) &&
      colocations.every(({ primary, score }) => primary.activeNodes.includes(node) === score > 0),
  );
}

export function impairedStandbysIn(state: ClusterState): readonly ImpairedStandby[] {
  const standbys = state.roots.filter(isHotStandby);
  if (standbys.length === 0) return [];
  const relations = relationsOf(state);
  return standbys
    .map((clone) => ({
      resource: clone.id,
      waitsFor: neededServicesDown(state, relations, [clone]),
      missing: vacantNodes(state, relations, clone).map(({ name }) => name),
    }))
    .filter(({ waitsFor, missing }) => waitsFor.length + missing.length > 0);
}
