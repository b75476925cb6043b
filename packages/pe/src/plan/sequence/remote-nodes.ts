/** A step on a remote or guest node runs while the node is connected: before the connection stops, or after it starts. */
import { type Decisions, runs } from '../decide/outcomes.ts';
import { isActivation } from '../decide/verbs.ts';
import type { ResourceStep } from '../steps/step.ts';
import type { Rule } from './sequencer.ts';

/** Whether the step uses the connection as it is now, rather than as the transition leaves it. */
export function usesOldConnection({ accessOf, outcomeOf }: Decisions, { task, node, notice }: ResourceStep): boolean {
  if (node.connection === undefined || accessOf(node).type === 'connecting') return false;
  const { start, stop } = outcomeOf(node.connection);
  if (runs(stop) && !runs(start)) return true;
  if (notice !== undefined) return !isActivation(notice.verb);
  if (task === 'migrate_from' && runs(stop)) return false;
  if (task === 'probe') return runs(stop) && node.connection.pending?.operation !== 'start';
  return task === 'cancel' || task === 'demote' || task === 'stop' || task === 'migrate_to' || task === 'migrate_from';
}

export const orderConnections: Rule = (sequencer, steps, decisions) => {
  if (decisions.state.nodes.every(({ connection }) => connection === undefined)) return;
  for (const step of steps.ofResources) {
    const { task, node, instance, isImplied } = step;
    const { connection } = node;
    if (connection === undefined) continue;
    if (usesOldConnection(decisions, step)) {
      // A probe elsewhere may change the plan for a resource that is leaving, so the node stays connected until then.
      if (task === 'stop' && isImplied !== true)
        sequencer.order(steps.of(instance, 'probe'), steps.of(connection, 'stop'), 'advisory');
      // The implied stops in a guest follow the stop of its machine, and thus of its connection.
      if (isImplied !== true || (node.kind === 'remote' && steps.of(connection, 'start').length > 0))
        sequencer.order([step], steps.of(connection, 'stop'), isImplied === true ? 'advisory' : 'essential');
      continue;
    }
    const connected = steps.of(connection, 'start');
    sequencer.order(connected, [step]);
    if (task !== 'start') continue;
    // A resource that moves to the node keeps running until the node is known to be reachable.
    // In a promotable clone, that would delay the promotion until a guest has booted.
    const isUrgent = instance.isPromotable && node.kind === 'guest';
    const stops = (isUrgent ? steps.of(instance, 'migrate_to') : steps.of(instance, 'stop', 'migrate_to')).filter(
      (stop) => stop.node !== node && stop.isImplied !== true,
    );
    sequencer.order(connected, stops, 'advisory');
  }
};
