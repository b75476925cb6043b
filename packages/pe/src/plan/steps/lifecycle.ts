/** The steps that change an instance's role or location, and the monitors that follow from them. */
import type { InstanceRole, Node } from '../../observe/cluster-state.ts';
import { type MonitorChange, monitorChanges } from '../../operations/monitors.ts';
import { describeCause } from '../decide/cause.ts';
import { type Decisions, type Outcome, type Outcomes, runs, type Verdict } from '../decide/outcomes.ts';
import type { ResourceStep, Task } from './step.ts';

export function lifecycleSteps(decisions: Decisions, outcome: Outcome): readonly ResourceStep[] {
  return [
    ...leavingSteps(decisions, outcome),
    ...arrivingSteps(decisions, outcome),
    ...monitorSteps(decisions, outcome),
  ];
}

/** A copy on an unreachable node cannot be stopped, but that is no reason to leave the other copies running. */
export const runsOn = ({ accessOf }: Outcomes, verdict: Verdict | undefined, node: Node): boolean =>
  accessOf(node).type !== 'unreachable' && (runs(verdict) || verdict?.obstacle?.type === 'unreachable');

function leavingSteps(decisions: Decisions, outcome: Outcome): readonly ResourceStep[] {
  const { instance, demote, stop, survivesOn } = outcome;
  const steps: ResourceStep[] = [];
  const add = (task: Task, node: Node, reason: string): void => {
    steps.push({ task, instance, node, reason, isImplied: decisions.accessOf(node).type === 'fenced' });
  };
  for (const { node, role } of instance.copies) {
    const staysPromoted = node === survivesOn && runs(outcome.promote);
    if (
      demote !== undefined &&
      (role === 'Promoted' || !instance.isPromotable) &&
      !staysPromoted &&
      runsOn(decisions, demote, node)
    )
      add('demote', node, whyLeaving(outcome, demote, node));
    if (stop !== undefined && node !== survivesOn && runsOn(decisions, stop, node))
      add('stop', node, whyLeaving(outcome, stop, node));
  }
  for (const node of instance.leftovers)
    if (decisions.manages(instance) && decisions.accessOf(node).type !== 'unreachable')
      add('stop', node, 'it has migrated away from there');
  return steps;
}

function whyLeaving({ target, start }: Outcome, { cause }: Verdict, node: Node): string {
  const movesTo = runs(start) && target !== node ? target?.name : undefined;
  if (cause.type === 'failure' && movesTo !== undefined) return `it failed there and moves to ${movesTo}`;
  if (cause.type !== 'placement') return describeCause(cause);
  return movesTo === undefined ? describeCause(start?.obstacle ?? cause) : `it moves to ${movesTo}`;
}

function arrivingSteps({ accessOf, manages }: Decisions, outcome: Outcome): readonly ResourceStep[] {
  const { instance, target, migratesFrom, survivesOn, start, promote } = outcome;
  if (target === undefined) return [];
  const steps: ResourceStep[] = [];
  const add = (task: Task, node: Node, reason: string, isImplied = false): void => {
    steps.push({ task, instance, node, reason, isImplied });
  };
  if (outcome.reloads) add('reload-agent', migratesFrom ?? target, describeCause({ type: 'definition' }));
  if (migratesFrom !== undefined) {
    const reason = `live migration from ${migratesFrom.name} to ${target.name}`;
    if (instance.migration === undefined) add('migrate_to', migratesFrom, reason);
    add('migrate_from', target, reason);
    add('stop', migratesFrom, `it moves to ${target.name}`);
    add('start', target, reason, true);
  }
  const copy = instance.copies.find(({ node }) => node === target);
  const isStarting =
    instance.copies.some(({ pending }) => pending?.operation === 'start') &&
    manages(instance) &&
    accessOf(target).type !== 'unreachable';
  if (runs(start)) add('start', target, whyStarting(outcome), survivesOn !== undefined);
  else if (start === undefined && isStarting) add('start', target, 'its start is still in progress');
  if (runs(promote))
    add(
      'promote',
      target,
      'it was chosen for the promoted role',
      survivesOn !== undefined && copy?.role === 'Promoted',
    );
  return steps;
}

function whyStarting({ instance: { activeNodes }, target }: Outcome): string {
  const [source] = activeNodes;
  if (source === undefined) return 'it was placed there';
  return activeNodes.some((node) => node === target) ? 'it restarts there' : `it moves there from ${source.name}`;
}

/** The role that the instance has on its target when the transition has finished. */
function finalRole({ instance, target, start, promote, demote }: Outcome): InstanceRole {
  if (target === undefined || start?.obstacle !== undefined) return 'Stopped';
  if (!instance.isPromotable) return instance.role === 'Promoted' && !runs(demote) ? 'Promoted' : 'Started';
  return runs(promote) || (instance.role === 'Promoted' && !runs(demote)) ? 'Promoted' : 'Unpromoted';
}

function monitorSteps(decisions: Decisions, outcome: Outcome): readonly ResourceStep[] {
  const { outcomeOf } = decisions;
  const { instance, target, start, promote, demote } = outcome;
  if (decisions.placement.frozen.has(instance)) return [];
  const role = finalRole(outcome);
  // The monitors are left as they are until the instance can take its role.
  const node = role === 'Stopped' || (promote?.obstacle !== undefined && !runs(demote)) ? undefined : target;
  // Monitors on a remote node end with its connection.
  const reconnects = node?.connection !== undefined && runs(outcomeOf(node.connection).start);
  const isRenewed =
    runs(start) || runs(promote) || runs(demote) || outcome.reloads || outcome.migratesFrom !== undefined || reconnects;
  const changes =
    node === undefined && runs(outcome.stop)
      ? monitorsOfStopping(decisions, outcome)
      : monitorChanges(decisions, instance, { node, role, isRenewed });
  // A restart ends the monitors of the previous role by itself.
  const restarts = runs(start) && runs(outcome.stop) && outcome.survivesOn === undefined;
  return changes
    .filter(
      ({ task, callId }) =>
        task !== 'cancel' || callId !== undefined || !restarts || !instance.activeNodes.some((one) => one === target),
    )
    .filter(
      (change) =>
        isReachable(decisions, change.node) || (change.task === 'monitor' && change.node === node && runs(start)),
    )
    .map((recurring) => ({
      task: recurring.task,
      instance,
      node: recurring.node,
      reason: recurring.reason,
      recurring,
    }));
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

/** Whether what runs on the node now can be reached in this transition. */
export function isReachable({ accessOf, outcomeOf }: Decisions, node: Node): boolean {
  const { type } = accessOf(node);
  if (type !== 'connecting' || node.connection === undefined) return type === 'ready';
  const { start, migratesFrom } = outcomeOf(node.connection);
  return runs(start) || migratesFrom !== undefined;
}
