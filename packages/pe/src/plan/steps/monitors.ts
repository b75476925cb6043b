/** The monitors to start and to cancel, given what happens to an instance in the transition. */
import type { InstanceRole } from '../../observe/cluster-state.ts';
import { type MonitorChange, monitorChanges } from '../../operations/monitors.ts';
import { type Decisions, type Outcome, runs } from '../decide/outcomes.ts';
import { isReachable, losesQuorum } from './lifecycle.ts';
import type { ResourceStep } from './step.ts';

export const monitorSteps = (decisions: Decisions, outcome: Outcome): readonly ResourceStep[] =>
  dueChanges(decisions, outcome)
    .filter((change) => isWorthRunning(decisions, outcome, change))
    .map((recurring) => ({
      task: recurring.task,
      instance: outcome.instance,
      node: recurring.node,
      reason: recurring.reason,
      recurring,
    }));

function isWorthRunning(decisions: Decisions, outcome: Outcome, { task, node, role, callId }: MonitorChange): boolean {
  const { instance, target, start, survivesOn } = outcome;
  const startsThere = node === target && runs(start);
  if (!isReachable(decisions, node))
    return task === 'monitor' && (startsThere || (node === target && outcome.migratesFrom !== undefined));
  const isObsolete = callId !== undefined;
  if (node.kind === 'remote' && node.connection !== undefined && losesQuorum(decisions, node.connection)) return false;
  if (isObsolete) return true;
  if ((instance.isRemoved && !instance.isManaged) || decisions.placement.frozen.has(instance)) return false;
  if (task === 'monitor') return role === 'Stopped' || !losesQuorum(decisions, instance);
  // A recovery ends the monitors of the previous role immediately. A restart for another resource's sake may have to wait.
  const isRecovered =
    startsThere && instance.activeNodes.includes(node) && survivesOn === undefined && start?.cause.type !== 'follows';
  return !(isRecovered && instance.isPromotable);
}

/** The role that the instance has on its target when the transition has finished. */
function finalRole({ instance, target, start, promote, demote }: Outcome): InstanceRole {
  if (target === undefined || start?.obstacle !== undefined) return 'Stopped';
  if (!instance.isPromotable) return instance.role === 'Promoted' && !runs(demote) ? 'Promoted' : 'Started';
  return runs(promote) || (instance.role === 'Promoted' && !runs(demote)) ? 'Promoted' : 'Unpromoted';
}

function dueChanges(decisions: Decisions, outcome: Outcome): readonly MonitorChange[] {
  const { outcomeOf } = decisions;
  const { instance, target, start, promote, demote } = outcome;

  const role = finalRole(outcome);
  // The monitors are left as they are until the instance can take its role.
  const node = role === 'Stopped' || (promote?.obstacle !== undefined && !runs(demote)) ? undefined : target;
  // Monitors on a remote node end with its connection.
  const reconnects = node?.connection !== undefined && runs(outcomeOf(node.connection).start);
  const isRenewed =
    runs(start) || runs(promote) || runs(demote) || outcome.reloads || outcome.migratesFrom !== undefined || reconnects;
  if (node === undefined && runs(outcome.stop)) return monitorsOfStopping(decisions, outcome);
  const changes = monitorChanges(decisions, instance, { node, role, isRenewed });
  if (isRenewed || !decisions.turns.waiting.has(instance)) return changes;
  // A new check may not suit the old definition, or may be wrong.
  return instance.copies.length === 0 || changes.some(({ isRedefined }) => isRedefined) ? [] : changes;
}

/** An instance that keeps its place but has to stop also gives up the monitors of the role that it has lost. */
function monitorsOfStopping(decisions: Decisions, { instance, target, demote }: Outcome): readonly MonitorChange[] {
  const losesContainer =
    runs(demote) &&
    !instance.isFailed &&
    !instance.isDisabled &&
    instance.replica !== undefined &&
    decisions.targetOf(instance.replica.container) === undefined;
  const node = losesContainer ? instance.activeNodes[0] : instance.isPromotable ? target : undefined;
  const role = losesContainer ? 'Stopped' : decisions.roleOf(instance);
  const changes = monitorChanges(decisions, instance, { node, role, isRenewed: false });
  return changes.filter((change) => change.task === 'cancel' || change.node !== node);
}
