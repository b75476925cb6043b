/**
 * The stored form of a driven procedure: one whose steps the daemons execute, so that it is finished or rolled back whatever
 * happens to its command. The command only starts it and watches (`driven-command.ts`).
 */
import { type AclUser, type Procedure, type Scope, scopeData, type TurnClaim } from '@systole/cib';
import type { ErrorCode } from '@systole/kernel';
import { withData } from './record.ts';

export interface Failure {
  readonly cause: string;
  /** The default is `failed`. */
  readonly code?: ErrorCode;
  /** Identifies the cause for programs: one of `reasonCodes`, or an agent's own. */
  readonly reasonCode?: string;
  /** The node on which a resource has failed. */
  readonly node?: string;
}

export const cancelled: Failure = { cause: 'the procedure was cancelled', code: 'refused' };

export interface Progress<Memory = object> {
  /** The index of the current step. During a rollback, that of the step which has failed. */
  readonly position: number;
  /** The number of commits that the current action has made without finishing. */
  readonly round?: number;
  /** An operator has asked for a rollback. The node of the current step begins it, once its task has ended. */
  readonly isCancelled?: true;
  readonly rollback?: Failure & { readonly undone: number };
  /** The procedure is over, and is kept only until its command has read its memory, which the outcome lacks. */
  readonly hasEnded?: true;
  /** It has ended unsuccessfully, and is of a kind that cannot be rolled back. */
  readonly hasStopped?: true;
  /** The run of a job that the current action would interrupt. The action is decided again when that has ended. */
  readonly awaited?: { readonly resource: string; readonly run: string };
  /** What the actions have recorded for later ones. */
  readonly memory?: Memory;
  /** Problems that have not stopped the procedure. */
  readonly warnings?: readonly string[];
}

/** A procedure that is ready to start. */
export interface DrivenClaim extends Pick<TurnClaim, 'kind' | 'node' | 'command'> {
  /** Every node derives the same steps from it. */
  readonly input: unknown;
  /** The resource of the job whose run has started the command. */
  readonly caller?: string;
}

export interface Author extends Pick<TurnClaim, 'runId' | 'user' | 'holder'> {
  readonly isForced?: boolean;
  /** Present if the user may not write the whole CIB. Every step is then checked against the ACLs. */
  readonly restrictedTo?: AclUser;
}

interface Subject {
  readonly service?: string | undefined;
  readonly scope?: Scope | undefined;
}

/** The step of a procedure until a daemon has entered its first one. */
export const startingStep = 'starting';
/** Until a daemon has entered the first step. */
export const startTimeoutS = 60;

/** `now` is Unix time in milliseconds. */
export function newProcedure(
  { input, caller, ...claim }: DrivenClaim,
  { runId, user, holder, service, scope, restrictedTo, ...author }: Author & Subject,
  now: number,
): Procedure {
  const startedAt = Math.floor(now / 1000);
  const stored = { ...claim, runId, user, holder, startedAt, deadline: startedAt + startTimeoutS, step: startingStep };
  const data = {
    input: JSON.stringify(input),
    override: author.isForced === true ? 'force' : undefined,
    restrictedTo: restrictedTo && JSON.stringify(restrictedTo),
    service,
    caller,
    ...(scope && scopeData(scope)),
  };
  return withProgress(withData(stored, data), { position: 0 });
}

export function progressOf({ data }: Procedure): Progress | undefined {
  const text = data?.['progress'];
  return text === undefined ? undefined : (JSON.parse(text) as Progress);
}

export const withProgress = (procedure: Procedure, progress: Progress): Procedure =>
  withData(procedure, { progress: JSON.stringify(progress) });

export const isDriven = (procedure: Procedure | undefined): boolean => procedure?.data?.['progress'] !== undefined;

export const isForced = ({ data }: Procedure): boolean => data?.['override'] === 'force';

export const inputOf = ({ data }: Procedure): unknown => JSON.parse(data?.['input'] ?? 'null');

export const restrictedUserOf = ({ data }: Procedure): AclUser | undefined =>
  data?.['restrictedTo'] === undefined ? undefined : (JSON.parse(data['restrictedTo']) as AclUser);
