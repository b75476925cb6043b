/**
 * Keeps a service off the nodes that lack its current files or release. A start waits for a node that is catching up. A node that
 * cannot catch up is used only if no other one can run the service, because an old version is better than an outage. No start
 * happens during an installation.
 */
import type { Fitness } from '@systole/cib';
import {
  type CloneInstance,
  cloneOf,
  type ClusterState,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import { isServing } from '../observe/hot-standby.ts';
import { fitnessIn, isInstallingOn, keepersOf } from '../observe/versions.ts';
import type { Board } from './board.ts';
import type { ScoreSheet } from './score-sheet.ts';

interface Inputs {
  readonly state: ClusterState;
  readonly board: Board;
}

const mayStart = (fitness: Fitness): boolean => fitness === 'ready' || fitness === 'untested';
const isLastResort = (fitness: Fitness): boolean => fitness === 'overdue' || fitness === 'failed';

/** A copy that fails during an installation is not restarted until that has finished. */
const staysOn = (instance: PrimitiveInstance, node: Node, fitness: Fitness): boolean =>
  instance.activeNodes.includes(node) &&
  !(instance.isFailed && (fitness === 'updating' || isInstallingOn(node, topOf(instance, true))));

/** @param usable The nodes that could run the instance if they had its versions. */
function banningStarts(
  service: Instance,
  scores: ScoreSheet,
  fitnessOn: (node: Node) => Fitness,
  usable: readonly Node[],
  isExempt: (node: Node) => boolean,
): ScoreSheet {
  const hasAlternative = usable.some((node) => !isLastResort(fitnessOn(node)));
  const isOld = (node: Node): boolean => isLastResort(fitnessOn(node)) && !isInstallingOn(node, service);
  return scores.banning(
    (node) => ({ type: 'status', reason: { type: isOld(node) ? 'oldVersion' : 'updatingVersion' } }),
    (node) => node.isOnline && !isExempt(node) && !mayStart(fitnessOn(node)) && (hasAlternative || !isOld(node)),
  );
}

/** For a resource that runs once. `scores` include its colocations, which may leave it no choice, and which this rule never affects. */
export function withCurrentVersions(
  { state, board }: Inputs,
  instance: PrimitiveInstance,
  scores: ScoreSheet,
): ScoreSheet {
  const fitnessOn = cloneOf(instance) === undefined ? fitnessIn(state, topOf(instance, true)) : undefined;
  if (fitnessOn === undefined || !instance.isManaged) return scores;
  const usable = board.available.filter((node) => scores.on(node) >= 0);
  const stays = (node: Node): boolean => staysOn(instance, node, fitnessOn(node));
  // An installer that stops the program causes no failover, and neither does a release that is about to be undone.
  const keepers = keepersOf(topOf(instance, true), board.available);
  const kept = scores.banning(
    () => ({ type: 'status', reason: { type: 'deployingElsewhere' } }),
    (node) => keepers.length > 0 && !keepers.includes(node) && !stays(node),
  );
  return banningStarts(topOf(instance, true), kept, fitnessOn, usable, stays);
}

/** For an instance of a clone. A running one stops if its update has failed, and a current one is serving. */
export function withCurrentInstances(
  { state, board }: Inputs,
  instance: PrimitiveInstance,
  scoresOf: (instance: Instance) => ScoreSheet,
): ScoreSheet {
  const clone = cloneOf(instance);
  const fitnessOn = clone && fitnessIn(state, clone);
  if (clone === undefined || fitnessOn === undefined || !instance.isManaged) return scoresOf(instance);
  const members = instance.parent?.kind === 'group' ? primitivesOf(instance.parent) : [instance];
  const usable = board.available.filter((node) => [clone, ...members].every((one) => scoresOf(one).on(node) >= 0));
  const isReplaced = usable.some((node) => fitnessOn(node) === 'ready' && isServing(clone, node));
  const keepsRunning = (node: Node): boolean =>
    primitivesOf(clone).some((one) => staysOn(one, node, fitnessOn(node))) &&
    !(isReplaced && fitnessOn(node) === 'failed');
  return banningStarts(clone, scoresOf(instance), fitnessOn, usable, keepsRunning);
}

/** The serving instances that should not have the address, because one of `alternatives` is current. */
export function outdatedAmong(
  state: ClusterState,
  clone: CloneInstance,
  alternatives: readonly Node[],
  holders: readonly Node[],
): readonly Node[] {
  const fitnessOn = fitnessIn(state, clone);
  if (fitnessOn === undefined || !alternatives.some((node) => fitnessOn(node) === 'ready')) return [];
  const keepsClients = (node: Node): boolean =>
    holders.includes(node) && ['unknown', 'reloading'].includes(fitnessOn(node));
  return state.nodes.filter((node) => fitnessOn(node) !== 'ready' && !keepsClients(node));
}
