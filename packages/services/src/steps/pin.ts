/**
 * Keeps a service that runs on one node at a time on that node while it is changed. A failed start would otherwise move it away
 * from its data. The ban of the other nodes also expires, in case an earlier release abandons the procedure.
 */
import type { Change } from '@systole/cib';
import { applying, lifting } from '@systole/procedures/driven-steps';
import type { ServiceAction, ServiceStep } from './memory.ts';

export interface Pin {
  readonly node: string;
  readonly constraint: string;
  /** Adds the constraint. */
  readonly change: Change;
}

/** Surrounds the steps with the pin. Every wait, also in their rollback, lifts it if the node is lost, so that the service can fail over. */
export function pinned(
  { node, constraint, change }: Pin,
  text: string,
  steps: readonly ServiceStep[],
): readonly ServiceStep[] {
  const unpin = { text, edit: lifting(constraint) };
  const watching =
    (action: ServiceAction): ServiceAction['decide'] =>
    (round) => {
      const { cib, state } = round;
      const home = state.nodeByName.get(node);
      const isLost = home?.isOnline !== true || home.isStandby;
      if (!isLost || !cib.configuration.constraints.some(({ id }) => id === constraint)) return action.decide(round);
      return { isDone: false, cib: unpin.edit(cib) };
    };
  const watched = <Each extends ServiceStep>(one: Each): Each =>
    'decide' in one ? { ...one, decide: watching(one) } : one;
  return [
    { text, edit: applying(change), ban: constraint, undo: [unpin] },
    ...steps.map((step) => ({ ...watched(step), ...(step.undo && { undo: step.undo.map(watched) }) })),
    unpin,
  ];
}
