/**
 * Limits how long a recovery waits for a health check. A start that takes far longer than usual is given up while
 * another node is left to try. Every other start, and the one on the last node, gets its whole timeout.
 */
import { healthCheckMeta, usualStartOf } from '@systole/cib';
import type { TransitionAction } from '../graph/transition.ts';
import type { Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Plan } from '../plan/plan.ts';

/** The constant part covers the variation of quick starts on a busy machine. */
const waitMsFor = (usualMs: number): number => 2 * usualMs + 3000;

/** Each node records with a failure how long its last successful start took. The slowest one counts. */
function usualStartMs({ histories }: PrimitiveInstance): number | undefined {
  const known = histories.flatMap(({ source }) => source.operations.flatMap((record) => usualStartOf(record) ?? []));
  return known.length === 0 ? undefined : Math.max(...known);
}

export function withStartLimits(plan: Plan, mayGiveUp: (instance: PrimitiveInstance, node: Node) => boolean): Plan {
  const actions = plan.graph.actions.map((action, index): TransitionAction => {
    const step = plan.steps[index];
    if (step?.task !== 'start' || action.meta[healthCheckMeta.keepsRunning] === undefined) return action;
    const usualMs = usualStartMs(step.instance);
    if (usualMs === undefined) return action;
    const meta = {
      ...action.meta,
      [healthCheckMeta.usualStartMs]: String(usualMs),
      ...(mayGiveUp(step.instance, step.node) && { [healthCheckMeta.waitMs]: String(waitMsFor(usualMs)) }),
    };
    return { ...action, meta };
  });
  return { ...plan, graph: { ...plan.graph, actions } };
}
