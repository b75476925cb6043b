/** The requests that start and control the procedures which the daemons execute. */
import type { Procedure, ProcedureOutcome } from '@systole/cib';
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

export interface ProcedureRequest {
  /** A unique ID that the client chooses. A repeated request starts nothing, and the outcome has the same ID. */
  readonly runId: string;
  /** Such as `service-remove`, which is the only kind that does not require `write cib`. */
  readonly kind: string;
  /** The member that executes the first step. */
  readonly node: string;
  /** The command as the user typed it, for the status and the history. */
  readonly command: string;
  /** The plan of that kind of procedure. Its fields are not specified. */
  readonly input: Readonly<Record<string, unknown>>;
  /** The user on whose behalf a privileged caller acts. Ignored for other callers. */
  readonly user?: string;
  /** Relaxes admission control for every step, like `override=force`. */
  readonly isForced?: boolean;
  /** The resource of the job whose run sends the request. The procedure does not wait for that run. */
  readonly caller?: string;
}

/**
 * `cancel` rolls a procedure back, or retries a rollback that has failed, and `abandon` ends it without a rollback. `release`
 * confirms that the result was read, which frees the turn a few seconds earlier.
 */
export type ProcedureAction = 'cancel' | 'abandon' | 'release';

export interface ProcedureControlRequest {
  readonly runId: string;
  readonly action: ProcedureAction;
}

export interface Procedures {
  /** The procedures in progress, including those that have failed and wait for an operator. */
  readonly procedures: readonly Procedure[];
  /** The last outcome of each service and node. */
  readonly outcomes: readonly ProcedureOutcome[];
}

const word = Type.String({ minLength: 1, maxLength: 256 });
const runId = Type.String({ pattern: '^[A-Za-z0-9-]{8,64}$' });

export const procedureSchemas = {
  procedure: strictObject({
    runId,
    kind: word,
    node: word,
    command: Type.String({ minLength: 1, maxLength: 3000 }),
    input: Type.Object({}),
    user: Type.Optional(word),
    isForced: Type.Optional(Type.Boolean()),
    caller: Type.Optional(word),
  }),
  procedureControl: strictObject({
    runId: word,
    action: Type.Enum(['cancel', 'abandon', 'release']),
  }),
};
