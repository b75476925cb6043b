/**
 * The cluster-wide turn, which lets one disruptive procedure run at a time. It is the field `status.procedure`, and is
 * taken, updated and released by ordinary changes. A change applies only if the field still has the value that its
 * author saw, so of two simultaneous attempts the second gets a conflict.
 *
 * The turn never delays fencing or recovery: it holds back only other procedures and rolling restarts. Members of earlier
 * releases replicate and store it without knowing what it means.
 */
import { fail, ok, type Result } from '@systole/kernel';
import type { Cib } from '../model/cib.ts';
import type { Procedure } from '../model/status.ts';

export type TurnClaim = Pick<
  Procedure,
  'runId' | 'kind' | 'node' | 'holder' | 'user' | 'command' | 'startedAt' | 'step'
>;

/**
 * The procedure to store in order to take the turn, or else the one that has it. A claim of the same kind for the same
 * node resumes the stored procedure, and its previous run can then make no further change.
 */
export function claimTurn({ status: { procedure } }: Cib, claim: TurnClaim): Result<Procedure, Procedure> {
  if (procedure === undefined) return ok(claim);
  if (procedure.kind !== claim.kind || procedure.node !== claim.node) return fail(procedure);
  const { failure: _failure, deadline: _deadline, ...resumed } = procedure;
  return ok({ ...resumed, runId: claim.runId, holder: claim.holder, command: claim.command });
}

/** Sets the procedure or, with `undefined`, releases the turn. Use `diff` to turn the result into a change. */
export function withProcedure(cib: Cib, procedure: Procedure | undefined): Cib {
  const { procedure: _previous, ...status } = cib.status;
  return { ...cib, status: procedure === undefined ? status : { ...status, procedure } };
}

/** Whether a procedure adds, changes, deploys or removes a service. */
export const isServiceProcedure = ({ kind }: Procedure): boolean => kind === 'deploy' || kind.startsWith('service-');

/** The input of a procedure may contain parameters of resources, which not every reader of the status may see. */
export function withoutInput(procedure: Procedure): Procedure {
  const { input, ...data } = procedure.data ?? {};
  return input === undefined ? procedure : { ...procedure, data };
}

/** For example: `"cluster remove n3 --drain" (started by root on n1)`. */
export const describeProcedure = ({ command, user, holder }: Procedure): string =>
  `"${command}" (started by ${user} on ${holder})`;

/** Whether the daemons have ended a procedure, and keep it only until its command has read the result. */
export function hasEnded({ data }: Procedure): boolean {
  try {
    return (JSON.parse(data?.['progress'] ?? '{}') as { readonly hasEnded?: true }).hasEnded === true;
  } catch {
    // The status must still report a procedure whose progress was masked or edited.
    return false;
  }
}
