/**
 * Keeps a service that runs on one node at a time on that node while it is changed. A failed start would otherwise move it away
 * from its data. The ban of the other nodes also expires, in case the procedure is abandoned.
 */
import type { Change } from '@systole/cib';
import { applying, lifting } from '@systole/procedures/driven-steps';
import type { ServiceStep } from './memory.ts';

export interface Pin {
  readonly node: string;
  readonly constraint: string;
  /** Adds the constraint. */
  readonly change: Change;
}

/** Surrounds the steps with the pin. */
export function pinned(
  { node, constraint, change }: Pin,
  text: string,
  steps: readonly ServiceStep[],
): readonly ServiceStep[] {
  const unpin = { text, edit: lifting(constraint) };
  return [{ text, edit: applying(change), ban: { id: constraint, node }, undo: [unpin] }, ...steps, unpin];
}
