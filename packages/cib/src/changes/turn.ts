/**
 * Which procedures may be in progress together. They are stored in the status section, and are started, updated and released by ordinary
 * changes. A change applies only if the procedure still has the value that its author saw, and if the result has no conflicting
 * procedures. Of two simultaneous attempts to take the same turn, the second therefore gets a conflict.
 *
 * A turn never delays fencing or recovery: it holds back only other procedures.
 */
import { fail, ok, type Result } from '@systole/kernel';
import type { Cib } from '../model/cib.ts';
import type { Procedure, Status } from '../model/status.ts';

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

/** What a procedure touches. One that has no scope touches the whole cluster. */
export interface Scope {
  readonly service: string;
  /** Words that each name something which only one procedure at a time may use, such as a resource or an IP address. */
  readonly keys: readonly string[];
}

export const resourceKey = (id: string): string => `resource:${id}`;

/** The service that a procedure changes. */
export const serviceOf = ({ data }: Procedure): string | undefined => data?.['service'];

/** The entries of a procedure's `data` that store its scope. */
export const scopeData = ({ service, keys }: Scope): Readonly<Record<string, string>> => ({
  service,
  scope: keys.join(' '),
});

export function scopeOf({ data }: Procedure): Scope | undefined {
  const [service, scope] = [data?.['service'], data?.['scope']];
  // A change is applied before it is validated.
  return typeof service === 'string' && typeof scope === 'string' ? { service, keys: scope.split(' ') } : undefined;
}

/** Whether two scopes overlap. */
export const areInConflict = (a: Scope | undefined, b: Scope | undefined): boolean =>
  a === undefined || b === undefined || a.service === b.service || !new Set(a.keys).isDisjointFrom(new Set(b.keys));

/** What decides for which others a procedure must wait. */
export interface TurnRequest {
  readonly kind: string;
  readonly scope: Scope | undefined;
}

export const turnRequestOf = (procedure: Procedure): TurnRequest => ({
  kind: procedure.kind,
  scope: scopeOf(procedure),
});

/** A service can be added or removed during the procedure of a node, which may take hours. Neither restarts another service. */
export const mustWaitFor = (earlier: Procedure, { kind, scope }: TurnRequest): boolean =>
  (isServiceProcedure(earlier) || (kind !== 'service-add' && kind !== 'service-remove')) &&
  areInConflict(scope, scopeOf(earlier));

type Procedures = Pick<Status, 'procedure' | 'concurrent'>;

/** Accepts the status section or the status report. */
export const proceduresIn = ({ procedure, concurrent }: Procedures): readonly Procedure[] =>
  procedure === undefined ? [] : [procedure, ...Object.values(concurrent ?? {})];

export const procedureOfRun = (status: Procedures, runId: string): Procedure | undefined =>
  proceduresIn(status).find((one) => one.runId === runId);

/** The procedures for which a new one must wait. */
export const conflictingProcedures = (status: Procedures, request: TurnRequest): readonly Procedure[] =>
  proceduresIn(status).filter((other) => mustWaitFor(other, request));

/** The fields that store these procedures. `procedure` is filled first, so it alone shows whether any is in progress. */
export function storedProcedures([procedure, ...others]: readonly Procedure[]): Procedures {
  if (procedure === undefined) return {};
  return others.length === 0
    ? { procedure }
    : { procedure, concurrent: Object.fromEntries(others.map((one) => [one.runId, one])) };
}

export function withProcedures(cib: Cib, procedures: readonly Procedure[]): Cib {
  const { procedure: _procedure, concurrent: _concurrent, ...status } = cib.status;
  return { ...cib, status: { ...status, ...storedProcedures(procedures) } };
}

/**
 * Updates the procedure of a run. Any other replaces the first procedure, and `undefined` releases that. Use `diff` to turn the result
 * into a change.
 */
export function withProcedure(cib: Cib, procedure: Procedure | undefined): Cib {
  const all = proceduresIn(cib.status);
  const index = Math.max(
    0,
    all.findIndex(({ runId }) => runId === procedure?.runId),
  );
  return withProcedures(cib, procedure === undefined ? all.slice(1) : all.toSpliced(index, 1, procedure));
}

/** Releases the turn of one run. */
export const withoutRun = (cib: Cib, runId: string): Cib =>
  withProcedures(
    cib,
    proceduresIn(cib.status).filter((one) => one.runId !== runId),
  );

/** Starts a procedure beside the others, or returns one that it must wait for. It takes the place of those that it `replaces`. */
export function addProcedure(
  cib: Cib,
  procedure: Procedure,
  replaces: (other: Procedure) => boolean,
): Result<Cib, Procedure> {
  const conflicting = conflictingProcedures(cib.status, turnRequestOf(procedure));
  const holder = conflicting.find((other) => !replaces(other));
  if (holder !== undefined) return fail(holder);
  return ok(withProcedures(cib, [...proceduresIn(cib.status).filter((one) => !conflicting.includes(one)), procedure]));
}

/** Whether the stored procedures may be in progress together. Two changes that are each valid can combine into a result that is not. */
export function areTurnsValid(status: Procedures): boolean {
  if (status.concurrent === undefined) return true;
  const all = proceduresIn(status);
  // A client may send null.
  if (all.length < 2 || all.some((one) => (one as unknown) === null)) return false;
  return (
    Object.entries(status.concurrent).every(([key, { runId }]) => key === runId && key !== status.procedure?.runId) &&
    all.every((one, index) => all.slice(0, index).every((earlier) => !mustWaitFor(earlier, turnRequestOf(one))))
  );
}

/** Whether a procedure adds, changes, deploys or removes a service. */
export const isServiceProcedure = ({ kind }: Procedure): boolean => /^(?:deploy$|service-)/.test(kind);

/** The input of a procedure may contain parameters of resources, which not every reader of the status may see. */
export function withoutInput(procedure: Procedure): Procedure {
  const { input, ...data } = procedure.data ?? {};
  return input === undefined ? procedure : { ...procedure, data };
}

/** For example: `"cluster remove n3 --drain" (started by root on n1)`. */
export const describeProcedure = ({ command, user, holder }: Procedure): string =>
  `"${command}" (started by ${user} on ${holder})`;

/** Whether the daemons have ended a procedure, and keep it only until its command has read its logs. */
export const hasEnded = (procedure: Procedure): boolean => storedProgress(procedure).hasEnded === true;

export const isRollingBack = (procedure: Procedure): boolean =>
  !hasEnded(procedure) && storedProgress(procedure).rollback !== undefined;

/** The rollback of a change stops the service with the same attribute as an operator does, but starts it again. */
export const isRollingBackChange = (status: Procedures, service: string): boolean =>
  proceduresIn(status).some((one) => one.kind === 'service-set' && serviceOf(one) === service && isRollingBack(one));

/** The services on which a procedure has asked the client probes for verdicts. The request is part of its progress, so it cannot outlive it. */
export const servicesUnderTest = ({ status }: Cib): readonly string[] =>
  proceduresIn(status).flatMap((procedure) => {
    const { memory } = storedProgress(procedure);
    return hasEnded(procedure) || procedure.failure !== undefined ? [] : (memory?.probed ?? []);
  });

interface StoredProgress {
  readonly hasEnded?: true;
  readonly rollback?: object;
  readonly memory?: { readonly probed?: string };
}

/** The fields of a procedure's progress that concern the rest of the cluster. */
function storedProgress({ data }: Procedure): StoredProgress {
  try {
    return (JSON.parse(data?.['progress'] ?? '{}') as StoredProgress | null) ?? {};
  } catch {
    // The status must still report a procedure whose progress was masked or edited.
    return {};
  }
}
