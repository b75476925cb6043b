/** The steps that change an instance's role or location. */
import { plainIds } from '@systole/cib';
import { describeCause } from '../../observe/cause.ts';
import type { Node, PrimitiveInstance } from '../../observe/cluster-state.ts';

import { type Decisions, type Outcome, type Outcomes, runs, type Verdict } from '../decide/outcomes.ts';
import type { ResourceStep, Task } from './step.ts';

export function lifecycleSteps(decisions: Outcomes, outcome: Outcome): readonly ResourceStep[] {
  return leavingSteps(decisions, outcome).concat(arrivingSteps(decisions, outcome));
}

/** A copy on an unreachable node cannot be stopped, but that is no reason to leave the other copies running. */
export const runsOn = (outcomes: Outcomes, verdict: Verdict | undefined, node: Node): boolean =>
  canStopOn(outcomes, node) && (runs(verdict) || verdict?.obstacle?.type === 'unreachable');

const canStopOn = (outcomes: Outcomes, node: Node): boolean =>
  outcomes.accessOf(node).type === 'fenced' || isReachable(outcomes, node);

function leavingSteps(decisions: Outcomes, outcome: Outcome): readonly ResourceStep[] {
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
    if (decisions.manages(instance) && canStopOn(decisions, node)) add('stop', node, 'it has migrated away from there');
  return steps;
}

export function whyLeaving({ target, start }: Outcome, { cause }: Verdict, node: Node, names = plainIds): string {
  const movesTo = runs(start) && target !== node ? target?.name : undefined;
  if (cause.type === 'failure' && movesTo !== undefined) return `it failed there and moves to ${movesTo}`;
  if (cause.type !== 'placement') return describeCause(cause, names);
  return movesTo === undefined ? describeCause(start?.obstacle ?? cause, names) : `it moves to ${movesTo}`;
}

function arrivingSteps({ accessOf, manages }: Outcomes, outcome: Outcome): readonly ResourceStep[] {
  const { instance, target, migratesFrom, survivesOn, start, promote } = outcome;
  if (target === undefined) return [];
  const steps: ResourceStep[] = [];
  const add = (task: Task, node: Node, reason: string, isImplied = false): void => {
    steps.push({ task, instance, node, reason, isImplied });
  };
  // Halfway through a migration, the resource has already left its source.
  const host = instance.migration === undefined ? (migratesFrom ?? target) : target;
  if (outcome.reloads) add('reload-agent', host, describeCause({ type: 'definition' }));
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

/** The instance stops for lack of quorum, or would if it were managed. */
export function losesQuorum({ outcomeOf, manages, state }: Decisions, instance: PrimitiveInstance): boolean {
  if (manages(instance)) return outcomeOf(instance).start?.obstacle?.type === 'quorum';
  const policy = state.options.noQuorumPolicy;
  if (state.hasQuorum || policy === 'ignore' || instance.requires === 'nothing') return false;
  return policy === 'freeze' ? instance.isFailed : policy !== 'demote' || !instance.isPromotable;
}

/** Whether what runs on the node now can be reached in this transition. */
export function isReachable({ accessOf, outcomeOf }: Outcomes, node: Node): boolean {
  const { type } = accessOf(node);
  if (type !== 'connecting' || node.connection === undefined) return type === 'ready';
  const { start, migratesFrom } = outcomeOf(node.connection);
  return runs(start) || migratesFrom !== undefined;
}
