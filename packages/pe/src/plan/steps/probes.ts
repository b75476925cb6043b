/** The probes that can run in this transition. */
import { append } from '../../graph/lists.ts';
import type { Node, Observation, PrimitiveInstance } from '../../observe/cluster-state.ts';
import { type Decisions, runs } from '../decide/outcomes.ts';
import { isReachable, losesQuorum } from './lifecycle.ts';
import type { ResourceStep } from './step.ts';

export function probeSteps(decisions: Decisions): readonly ResourceStep[] {
  const steps: ResourceStep[] = [];
  const shadowed = shadowedByOldName(decisions);
  for (const [node, instances] of decisions.unknowns) {
    if (!isReachable(decisions, node) || isPoweredOff(decisions, node)) continue;
    // On a node that is being disconnected for lack of quorum, only what starts without quorum matters.
    const isAbandoned = node.connection !== undefined && losesQuorum(decisions, node.connection);
    for (const instance of isAbandoned ? instances.filter((one) => runs(decisions.outcomeOf(one).start)) : instances)
      if (hasAddress(decisions, instance) && shadowed.get(instance)?.includes(node) !== true)
        steps.push({ task: 'probe', instance, node, reason: 'its state on that node is unknown' });
  }
  const { primitives } = decisions.state;
  if (!primitives.some((one) => runs(decisions.outcomeOf(one).start))) return steps;
  for (const instance of primitives)
    for (const node of doubtfulNodes(decisions, instance))
      steps.push({ task: 'probe', instance, node, reason: 'an earlier failure may have left it running there' });
  return steps;
}

/**
 * A failure that has expired may have left a copy behind, although an older result says that there is none. That
 * matters when the resource starts elsewhere, or when anything starts and the resource is a guest's machine or a
 * surplus instance.
 */
function doubtfulNodes(decisions: Decisions, instance: PrimitiveInstance): readonly Node[] {
  const { start, target } = decisions.outcomeOf(instance);
  const isMachine = instance.launched.length > 0 && instance.replica === undefined;
  if (!isMachine && !instance.isRemoved && !(instance.isUnique && runs(start))) return [];
  return instance.histories
    .filter(
      ({ node, observation }) =>
        endsInExpiredFailure(observation) && (isMachine || node !== target) && isReachable(decisions, node),
    )
    .map(({ node }) => node);
}

const endsInExpiredFailure = ({ role, expired, current }: Observation): boolean =>
  role === 'Stopped' && expired.some((record) => record.intervalMs === 0 && record === current.at(-1));

/**
 * Whether a guest is off at some point of the transition, which shows as well as a probe that nothing runs in it. A
 * guest that migrates live is never off.
 */
export function isPoweredOff({ outcomeOf }: Decisions, { connection }: Node): boolean {
  const launcher = connection?.launcher;
  if (launcher === undefined) return false;
  const { stop, start, target } = outcomeOf(launcher);
  // A machine that is restarted in place may bring up services by itself. If it waits for another resource,
  // however, that cannot wait for a probe inside it.
  const comesBack =
    runs(start) &&
    target === launcher.activeNodes[0] &&
    (launcher.replica !== undefined || start?.cause.type !== 'follows');
  return launcher.copies.length === 0 || (runs(stop) && !comesBack);
}

/** A replica's connection points at its container, so it can be probed only if that is running. */
function hasAddress({ outcomeOf }: Decisions, instance: PrimitiveInstance): boolean {
  if (instance.replica?.remote !== instance) return true;
  const { start } = outcomeOf(instance.replica.container);
  return instance.replica.container.copies.length > 0 || runs(start);
}

/** Where a service keeps running under its old name, a probe would make a second resource claim it. */
function shadowedByOldName({ renames, outcomeOf }: Decisions): ReadonlyMap<PrimitiveInstance, readonly Node[]> {
  const shadowed = new Map<PrimitiveInstance, Node[]>();
  for (const { before, after } of renames)
    for (const node of before.flatMap((old) => (runs(outcomeOf(old).stop) ? [] : old.activeNodes)))
      for (const instance of after) append(shadowed, instance, node);
  return shadowed;
}
