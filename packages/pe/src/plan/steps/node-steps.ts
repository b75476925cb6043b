/** The steps that act on whole nodes: fencing, unfencing and graceful shutdown. */
import { configuredNames, plainIds } from '@systole/cib';
import { type Cause, describeCause } from '../../observe/cause.ts';
import type { Node } from '../../observe/cluster-state.ts';
import { isInService } from '../../observe/node-conditions.ts';
import { definitionChange } from '../../operations/changes.ts';
import type { Decisions, Outcomes } from '../decide/outcomes.ts';
import { runsOn } from './lifecycle.ts';
import type { NodeStep } from './step.ts';

export function nodeSteps(decisions: Decisions): readonly NodeStep[] {
  const steps: NodeStep[] = [];
  for (const node of decisions.state.nodes) {
    const access = decisions.accessOf(node);
    const whyUnfence = decisions.unfencing.get(node);
    if (access.type === 'fenced') steps.push({ task: 'fence', node, reason: fencingReason(decisions, access.reason) });
    if (whyUnfence !== undefined) steps.push({ task: 'unfence', node, reason: whyUnfence });
    if (access.type === 'ready' && node.kind === 'member' && node.isShutdown && canBeVacated(decisions, node))
      steps.push({ task: 'shutdown', node, reason: 'the node requested shutdown' });
  }
  return steps;
}

/** It is stored with the fencing. Only a cause with a resource pays for the names, so that the loss of a node does not. */
const fencingReason = ({ state }: Decisions, cause: Cause): string =>
  describeCause(cause, 'resource' in cause ? configuredNames(state.cib.configuration) : plainIds);

/** Unmanaged resources may be left behind, because the operator has taken responsibility for them. */
const canBeVacated = (decisions: Decisions, node: Node): boolean =>
  node.running.every((instance) => {
    if (instance.isBlocked || decisions.placement.frozen.has(instance)) return instance.isMaintenance;
    const { stop } = decisions.outcomeOf(instance);
    return stop === undefined || runsOn(decisions, stop, node);
  });

/** A guest is fenced by stopping its machine, so it stays off unless that is meant to be started again. */
export function fenceOperation(outcomes: Outcomes, { task, node }: NodeStep): 'on' | 'off' | 'reboot' {
  if (task === 'unfence') return 'on';
  const launcher = node.connection?.launcher;
  if (launcher === undefined) return outcomes.state.options.fencingAction;
  const isRestartDue = (host: Node): boolean =>
    isInService(host) &&
    outcomes.accessOf(host).type === 'ready' &&
    definitionChange(outcomes, launcher, host) !== undefined;
  return outcomes.targetOf(launcher) !== undefined || launcher.activeNodes.some(isRestartDue) ? 'reboot' : 'off';
}
