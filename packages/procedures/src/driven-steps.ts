/** What a driven procedure consists of: steps, and the actions that undo them. */
import type { WaitingAction } from '@systole/api';
import { applyChange, type Change, type Cib, type Procedure, resourceIdOf } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { Draft } from '@systole/language/draft/draft';
import { setRole } from '@systole/language/edits/resource-meta';
import { type ClusterState, observedRows } from '@systole/pe';
import type { Failure } from './driven-record.ts';
import type { Reply, Request } from './driven-requests.ts';
import { stateOf } from './services.ts';
import type { Task } from './task.ts';

/** What a daemon that has quorum knows about the cluster. */
export interface Situation {
  readonly cib: Cib;
  readonly present: Present;
  /** The actions that the cluster has left to do, or undefined while that is unknown. */
  readonly remaining: readonly WaitingAction[] | undefined;
  /** A member's own IP address. */
  readonly addressOf: (node: string) => string | undefined;
}

/** The input of one decision. Only `memory` survives a change of the driver. */
export interface Round<Memory> extends Situation {
  readonly state: ClusterState;
  readonly procedure: Procedure;
  readonly memory: Memory;
  /** The reply to the action's latest request since its last commit. */
  readonly reply: Reply | undefined;
  /** For how many milliseconds every round has asked about this condition. */
  readonly lasted: (condition: string) => number;
  readonly isOverdue: boolean;
}

export interface Commit<Memory> {
  /** Otherwise the action continues, with a new timeout. */
  readonly isDone: boolean;
  readonly cib?: Cib;
  /** Merged into the stored memory. */
  readonly memory?: Memory;
  readonly warnings?: readonly string[];
  /** Describes the action while it continues. */
  readonly text?: string;
}

/** Undefined means waiting. */
export type Decision<Memory> = Commit<Memory> | { readonly request: Request } | Failure | undefined;

export const done = { isDone: true } as const;

interface Described {
  /** An -ing phrase. */
  readonly text: string;
  /** The node whose daemon executes the action. Without one, any member can. */
  readonly node?: string;
  /** After this time, a step that waits has failed. A task is only reported as stalled. */
  readonly timeoutMs?: number;
}

/** An action that observes the cluster and makes requests. It is repeated until it is done, and may throw a SystoleError. */
export interface Deciding<Memory> extends Described {
  readonly decide: (round: Round<Memory>) => Decision<Memory>;
}

export type Action<Memory = object> =
  /** `memoryOf` stores the task's result. */
  | (Described & { readonly task: Task; readonly node: string; readonly memoryOf?: (result: unknown) => Memory })
  /** Committed atomically with the progress. It fails by throwing. */
  | (Described & { readonly edit: (cib: Cib) => Cib })
  /** Returns whether the wait is over, or why it is futile. */
  | (Described & { readonly until: (situation: Situation, procedure: Procedure) => boolean | string })
  | Deciding<Memory>;

/**
 * A constraint that a step adds to keep a service on one node. The driver removes it when the procedure ends, and as soon as that node
 * is offline or in standby, so that the service can fail over.
 */
export interface Ban {
  readonly id: string;
  readonly node: string;
}

export type Step<Memory = object> = Action<Memory> & {
  /** Unless the step is an edit, these also run if it has failed or was interrupted. */
  readonly undo?: readonly Action<Memory>[];
  /** Its command prints its text even without a terminal, as it does the text of any `Commit`. */
  readonly isAnnounced?: true;
  /** Its `undo` only stops it, so the procedure has failed instead of being rolled back. */
  readonly isIrreversible?: true;
  /** It is the last step, and only judges the result. If it fails, so does the procedure, but nothing is rolled back. */
  readonly isVerdict?: true;
  /** Collects evidence if this step has failed, before the rollback destroys it. */
  readonly explain?: Action<Memory>;
  readonly ban?: Ban;
  /** From this step on, a failure stops the procedure instead of rolling it back. The sentence says what is left to do. */
  readonly remains?: string;
};

export const announced = <Memory>(step: Step<Memory>): Step<Memory> => ({ ...step, isAnnounced: true });

export const editing =
  (edit: (draft: Draft) => void) =>
  (cib: Cib): Cib => {
    const draft = new Draft(cib.configuration);
    edit(draft);
    return { ...cib, configuration: draft.finish() };
  };

/** Removes a constraint, unless it is already gone. */
export const lifting = (ban: string) => editing((draft) => draft.remove(draft.find(ban) ? [ban] : []));

export const applying =
  (change: Change) =>
  (cib: Cib): Cib => {
    const applied = applyChange(cib, change);
    if (applied.ok) return { ...cib, configuration: applied.value.configuration };
    throw new Error(`another command has changed the configuration (${applied.error[0]?.path})`);
  };

/** Whether the cluster has nothing left to do for these resources. */
export const isSettled = ({ remaining }: Situation, ids: readonly string[]): boolean =>
  remaining?.some(({ resource = '' }) => ids.includes(resourceIdOf(resource))) === false;

export const areStopped = (situation: Situation, primitives: readonly string[]): boolean =>
  isSettled(situation, primitives) &&
  observedRows(stateOf(situation.cib, situation.present)).every(
    ({ id, nodes }) => !primitives.includes(resourceIdOf(id)) || nodes.length === 0,
  );

interface Created {
  /** The top-level resources. */
  readonly resources: readonly string[];
  readonly primitives: readonly string[];
  /** Deletes the resources, and reverts whatever was changed with them. */
  readonly remove: (draft: Draft) => void;
  readonly stopTimeoutMs?: number;
}

/** Undoes the creation of resources. Afterwards the cluster no longer runs them, and will not touch them again. */
export function stopAndRemove({ resources, primitives, remove, stopTimeoutMs = 180_000 }: Created): readonly Action[] {
  const until = (situation: Situation): boolean => areStopped(situation, primitives);
  const existing = (draft: Draft): readonly string[] => resources.filter((id) => draft.find(id) !== undefined);
  const names = resources.join(', ');
  return [
    { text: `stopping ${names}`, edit: editing((draft) => setRole(draft, existing(draft), 'Stopped')) },
    { text: `stopping ${names}`, until, timeoutMs: stopTimeoutMs },
    { text: `deleting ${names}`, edit: editing(remove) },
    { text: `deleting ${names}`, until },
  ];
}
