/** What a driven procedure consists of: steps, and the actions that undo them. */
import type { WaitingAction } from '@systole/api';
import { type Cib, type Procedure, resourceIdOf } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { Draft } from '@systole/language/draft/draft';
import { setRole } from '@systole/language/edits/resource-meta';
import { observedRows } from '@systole/pe';
import { stateOf } from '../services.ts';
import type { Task } from '../task.ts';

/** What a daemon that has quorum knows about the cluster. */
export interface Situation {
  readonly cib: Cib;
  readonly present: Present;
  /** The actions that the cluster has left to do, or undefined while that is unknown. */
  readonly remaining: readonly WaitingAction[] | undefined;
}

export type Action = {
  /** An -ing phrase. */
  readonly text: string;
  /** The node whose daemon executes the action. The default is the procedure's node. */
  readonly node?: string;
  /** After this time, a step that waits has failed. Any other action is only reported as stalled. */
  readonly timeoutMs?: number;
} & (
  | { readonly task: Task }
  /** Committed atomically with the progress. It fails by throwing. */
  | { readonly edit: (cib: Cib) => Cib }
  /** Returns whether the wait is over, or why it is futile. */
  | { readonly until: (situation: Situation, procedure: Procedure) => boolean | string }
);

export type Step = Action & {
  /** For a task, these also run if it has failed or was interrupted. */
  readonly undo?: readonly Action[];
  /** From this step on, a failure stops the procedure instead of rolling it back. The sentence says what is left to do. */
  readonly remains?: string;
};

const editing =
  (edit: (draft: Draft) => void) =>
  (cib: Cib): Cib => {
    const draft = new Draft(cib.configuration);
    edit(draft);
    return { ...cib, configuration: draft.finish() };
  };

interface Created {
  /** The top-level resources. */
  readonly resources: readonly string[];
  readonly primitives: readonly string[];
  /** Deletes the resources, and reverts whatever was changed with them. */
  readonly remove: (draft: Draft) => void;
}

/** Undoes the creation of resources. Afterwards the cluster no longer runs them, and will not touch them again. */
export function stopAndRemove({ resources, primitives, remove }: Created): readonly Action[] {
  const isOwn = (id = ''): boolean => primitives.includes(resourceIdOf(id));
  const areStopped = ({ cib, present, remaining }: Situation): boolean =>
    remaining?.some(({ resource }) => isOwn(resource)) === false &&
    observedRows(stateOf(cib, present)).every(({ id, nodes }) => !isOwn(id) || nodes.length === 0);
  const existing = (draft: Draft): readonly string[] => resources.filter((id) => draft.find(id) !== undefined);
  const names = resources.join(', ');
  return [
    { text: `stopping ${names}`, edit: editing((draft) => setRole(draft, existing(draft), 'Stopped')) },
    { text: `stopping ${names}`, until: areStopped, timeoutMs: 180_000 },
    { text: `deleting ${names}`, edit: editing(remove) },
    { text: `deleting ${names}`, until: areStopped },
  ];
}
