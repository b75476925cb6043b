/**
 * Which instances of a clone with `hot-standby` can serve clients. An instance must prove that before it gets them, but
 * keeps them until there is evidence against it.
 */
import { healthOf, repeatedFailureOf } from '@systole/cib';
import {
  type CloneInstance,
  type ClusterState,
  type History,
  type Instance,
  isActiveRole,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from './cluster-state.ts';
import { passingSince } from './failure-backoff.ts';
import { endOf, hasSucceeded, isProbe } from './records.ts';
import { isAddedMember } from './standby-revisions.ts';

/** Records have whole seconds, and a check runs a little later than its interval says. */
const marginSeconds = 2;

/** Two failures of a check within this time are flapping, which counts against the node for as long again. */
const flappingSeconds = 120;

export const isHotStandby = (instance: Instance): instance is CloneInstance =>
  instance.kind === 'clone' && instance.isHotStandby;

/** The histories of the clone's primitives on a node. An instance serves without the members that were added since its start. */
export function historiesOn(clone: CloneInstance, node: Node): readonly (History | undefined)[] {
  const ids = clone.children[0] === undefined ? [] : primitivesOf(clone.children[0]).map(({ configId }) => configId);
  const all = ids.map((id) =>
    primitivesOf(clone)
      .filter(({ configId }) => configId === id)
      .flatMap(({ histories }) => histories)
      .find((history) => history.node === node),
  );
  return all.filter((history, index) => !isAddedMember(ids[index] ?? '', history, all));
}

/** A probe finds a service without checking it, and a check that has never passed only causes a warning. */
const hasProvedItself = ({ observation: { current, warnings } }: History): boolean =>
  current.some((record) => hasSucceeded(record) && !isProbe(record)) &&
  !warnings.some((record) => current.includes(record));

/** Whether a copy is running, and has passed its last check. */
export const passesCheck = (history: History): boolean => hasProvedItself(history) && passingSince(history) < Infinity;

/** Since when the instance on the node has been passing its check; infinite if it is not. */
export const servingSince = (clone: CloneInstance, node: Node): number =>
  Math.max(...historiesOn(clone, node).map((one) => (one && hasProvedItself(one) ? passingSince(one) : Infinity)));

/** After a cleanup, nothing is known until the next probe. That is no reason to leave. */
const mayBeRunning = (history: History | undefined): boolean => {
  if (history?.observation.isKnown !== true) return history?.observation.pending.every(isProbe) ?? true;
  const { role, failure, pending } = history.observation;
  return isActiveRole(role) && failure === undefined && pending.every((one) => one.intervalMs > 0 || isProbe(one));
};

/** The time within which every node runs its check again. */
function roundSeconds(clone: CloneInstance): number {
  const intervalsOf = ({ operations }: PrimitiveInstance): readonly number[] =>
    operations.filter(({ name, intervalMs }) => name === 'monitor' && intervalMs > 0).map((one) => one.intervalMs);
  const checked = primitivesOf(clone).filter(({ definition }) => definition.healthCheck !== undefined);
  return Math.ceil(Math.max(0, ...checked.flatMap(intervalsOf)) / 1000) + marginSeconds;
}

/**
 * When the instance on `target` becomes a better place for clients than the one on `holder`; infinite if it does not.
 * If only the holder's check fails, the target must keep passing for a whole round, because a shared cause reaches the
 * nodes one after another.
 */
export function takeoverTime(clone: CloneInstance, holder: Node, target: Node): number {
  const since = servingSince(clone, target);
  if (since === Infinity || holder === target) return Infinity;
  const held = historiesOn(clone, holder);
  if (!held.every(mayBeRunning)) return 0;
  const failing = held.flatMap((one) => one?.observation.current ?? []).filter((one) => healthOf(one) !== undefined);
  return Math.max(since, Math.min(...failing.map(endOf))) + roundSeconds(clone);
}

/** Whether the instance on the node has started, whatever its check reports. */
export const isRunningOn = (clone: CloneInstance, node: Node): boolean =>
  historiesOn(clone, node).every((one) => one?.observation.isKnown === true && mayBeRunning(one));

/**
 * Until when the instance on `node` is a worse place for clients than the one on `other`, which kept passing while its
 * own check failed repeatedly. If all nodes flap, none has kept passing.
 */
export function unreliableUntil(clone: CloneInstance, node: Node, other: Node): number {
  const records = historiesOn(clone, node).flatMap((one) => one?.observation.current ?? []);
  const failures = records
    .flatMap((record) => repeatedFailureOf(record) ?? [])
    .filter(({ previous, latest }) => latest - previous <= flappingSeconds && servingSince(clone, other) < previous);
  return node === other ? 0 : Math.max(0, ...failures.map(({ latest }) => latest + flappingSeconds));
}

export const isServing = (clone: CloneInstance, node: Node): boolean => servingSince(clone, node) < Infinity;

/** The times at which a serving instance takes over from one whose check fails, or a flapping one is trusted again. */
export const takeoverTimes = ({ instances }: Pick<ClusterState, 'instances'>): readonly number[] =>
  instances.filter(isHotStandby).flatMap((clone) => {
    const [serving = [], others = []] = [true, false].map((wanted) =>
      clone.activeNodes.filter((node) => isServing(clone, node) === wanted),
    );
    const isFlapping = (node: Node): boolean =>
      historiesOn(clone, node).some((one) => one?.observation.current.some((record) => repeatedFailureOf(record)));
    return [
      ...others.flatMap((holder) => serving.map((target) => takeoverTime(clone, holder, target))),
      ...serving.filter(isFlapping).flatMap((node) => serving.map((other) => unreliableUntil(clone, node, other))),
    ];
  });
