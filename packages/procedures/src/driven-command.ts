/** The command's part of a driven procedure: it stores the procedure, reports its progress, and may cancel it. */
import {
  addProcedure,
  type Cib,
  type Configuration,
  conflictingProcedures,
  describeProcedure,
  diff,
  type Procedure,
  procedureOfRun,
  type Scope,
  withoutRun,
  withProcedure,
} from '@systole/cib';
import { invariant, SystoleError } from '@systole/kernel';
import {
  type DrivenClaim,
  newProcedure,
  type Progress,
  progressOf,
  startingStep,
  startTimeoutS,
  withProgress,
} from './driven-record.ts';
import { lifting } from './driven-steps.ts';
import { call, type Observation, type Steps } from './host.ts';
import { turnObstacle } from './obstacles.ts';
import { type Claim, isOnline, refused, retrying, type Run, turnIsTaken } from './run.ts';

const pollMs = 200;
/** The original command and `cluster cancel` may both be watching a rollback, and each must see its result. */
const rollbackResultMs = 2000;
/** Until another member has taken over a procedure whose node is offline, if it can. */
const takeoverMs = 2000;

const inBackground =
  'The cluster continues the procedure. To follow it, run "systole status"; to roll it back, "systole cluster cancel".';

const rollbackInBackground =
  'The cluster continues the rollback. To follow it, run "systole status"; to abandon it, "systole --force cluster cancel".';

/** Stores a procedure, and waits for it. @throws SystoleError if it has failed, with what was rolled back. */
export function* drive(run: Run, claim: Claim, input: unknown): Steps {
  yield* store(run, { ...claim, input }, { replaces: (other) => mayReplace(other, claim) });
  yield* awaitSuccess(run, run.options.runId);
}

/** What a procedure would touch in this configuration. Undefined means the whole cluster. */
export type ScopeIn = (configuration: Configuration) => Scope | undefined;

interface StoreOptions {
  readonly scopeIn?: ScopeIn;
  readonly replaces?: (other: Procedure) => boolean;
}

const scopeAt = ({ cib, status }: Observation, scopeIn: ScopeIn | undefined): Scope | undefined =>
  status.mayRunProceduresConcurrently === true ? scopeIn?.(cib.configuration) : undefined;

/** @throws SystoleError `refused`, with the holder and this procedure's scope in its details, if the turn is taken. */
export function store(run: Run, claim: DrivenClaim, { scopeIn, replaces = () => false }: StoreOptions = {}): Steps {
  return retrying(function* () {
    const seen = yield* run.observe();
    const { cib, status, wall } = seen;
    if (!status.quorate) throw new SystoleError('noQuorum', `"${claim.command}" requires quorum`);
    if (procedureOfRun(cib.status, run.options.runId) !== undefined) return;
    const scope = scopeAt(seen, scopeIn);
    const added = addProcedure(
      cib,
      newProcedure(claim, { ...run.options, holder: status.node, scope }, wall),
      replaces,
    );
    if (!added.ok) throw turnIsTaken(added.error, scope);
    yield* call('change', diff(cib, added.value), `${claim.command}: starting`);
  });
}

/** Waits until no procedure conflicts with the scope. Returns one that does if it is stuck, or not `isAwaited`. */
export function* awaitFreeTurn(
  run: Run,
  isAwaited: (other: Procedure) => boolean,
  scopeIn?: ScopeIn,
): Steps<Procedure | undefined> {
  for (let end: number | undefined, reported = ''; ; yield* call('sleep', pollMs)) {
    const seen = yield* run.observe();
    const { cib, status, now, wall } = seen;
    const [procedure] = conflictingProcedures(cib.status, scopeAt(seen, scopeIn));
    if (procedure === undefined || !status.quorate) return undefined;
    end ??= now + run.timeoutMs;
    if (now > end) return procedure;
    // Its command or the daemons are about to release the turn.
    if (progressOf(procedure)?.hasEnded === true) continue;
    const { code, text } = turnObstacle(procedure, wall);
    if (code === 'stuck' || !isAwaited(procedure)) return procedure;
    if (text !== reported) yield* call('progress', `waiting: ${(reported = text)}`);
  }
}

/** A procedure that cannot be rolled back is resumed by starting it again. */
const mayReplace = (other: Procedure, { kind }: Claim): boolean =>
  progressOf(other)?.hasEnded === true ||
  (other.kind === kind && other.failure !== undefined && other.data?.['remains'] !== undefined);

function* awaitSuccess(run: Run, runId: string): Steps {
  const { rollback } = yield* watchOrCancel(run, runId);
  if (rollback !== undefined) throw new SystoleError('failed', `${rollback.cause}\nAll changes were rolled back.`);
}

export const isInterruption = (error: unknown): boolean =>
  error instanceof SystoleError && error.details['isInterrupted'] === true;

/** Returns the final progress of a stored procedure. Ctrl-C cancels it. */
export function* watchOrCancel(run: Run, runId: string): Steps<Progress> {
  try {
    return yield* watch(run, runId);
  } catch (error) {
    if (!isInterruption(error)) throw error;
    yield* requestRollback(run, runId);
    return yield* watch(run, runId);
  }
}

/** Releases the turn without a rollback. Nothing else would lift the procedure's ban, which could block a failover. */
export function abandoned(cib: Cib, procedure: Procedure): Cib {
  const ban = procedure.data?.['ban'];
  return withoutRun(ban === undefined ? cib : lifting(ban)(cib), procedure.runId);
}

/**
 * Rolls a procedure back as far as the online nodes can. With `--force`, it is abandoned when it has failed or cannot proceed. Returns
 * sentences about what remains to be done.
 */
export function* cancelDriven(run: Run, procedure: Procedure): Steps<readonly string[]> {
  const { runId } = procedure;
  const { isForced } = run.options;
  if (isForced && (procedure.failure !== undefined || isOverdue(yield* run.observe(), procedure)))
    return yield* abandon(run, procedure);
  yield* requestRollback(run, runId);
  const result = yield* watchUnless(run, runId, stuckDetector(isForced));
  if ('stuck' in result) {
    if (isForced) return yield* abandon(run, result.stuck);
    throw refused(
      `${result.stuck.node} is offline, and rolls the procedure back when it returns. If it is lost permanently, run: systole --force cluster cancel`,
    );
  }
  const { rollback, warnings = [] } = result;
  if (rollback === undefined) throw refused(`${describeProcedure(procedure)} has already finished`);
  if (procedure.kind === 'deploy') return ['The instances that it has restarted keep the new release.'];
  return warnings.length === 0 ? ['All its changes were rolled back.'] : warnings.map((text) => `warning: ${text}`);
}

function* abandon(run: Run, { runId, step, node }: Procedure): Steps<readonly string[]> {
  yield* commit(run, runId, 'abandoned', abandoned);
  return [`It was abandoned while ${step}, and its changes on ${node} were not rolled back.`];
}

const isOverdue = ({ wall }: Observation, { deadline = Infinity }: Procedure): boolean => wall > deadline * 1000;

type IsStuck = (seen: Observation, procedure: Procedure) => boolean;

/** Detects that no member takes over from the procedure's offline node or, with `includesTimeout`, that its step is overdue. */
function stuckDetector(includesTimeout: boolean): IsStuck {
  let offlineSince: number | undefined;
  return (seen, procedure) => {
    offlineSince = isOnline(seen, procedure.node) ? undefined : (offlineSince ?? seen.now);
    if (isOverdue(seen, procedure)) return includesTimeout || offlineSince !== undefined;
    return seen.now - (offlineSince ?? Infinity) >= takeoverMs;
  };
}

const requestRollback = (run: Run, runId: string): Steps =>
  update(run, runId, 'cancelled', (progress) => ({ ...progress, isCancelled: true }));

/** Also clears a failure, so that the daemons try its step again. */
const update = (run: Run, runId: string, text: string, edit: (progress: Progress) => Progress): Steps =>
  commit(run, runId, text, (cib, { failure, ...procedure }, wall) => {
    const deadline = failure === undefined ? {} : { deadline: Math.ceil(wall / 1000) + startTimeoutS };
    const progress = edit(progressOf(procedure) ?? { position: 0 });
    return withProcedure(cib, withProgress({ ...procedure, ...deadline }, progress));
  });

const release = (run: Run, runId: string, text: string): Steps =>
  commit(run, runId, text, (cib) => withoutRun(cib, runId));

function commit(run: Run, runId: string, text: string, edit: (cib: Cib, own: Procedure, wall: number) => Cib): Steps {
  return retrying(function* () {
    const { cib, wall } = yield* run.observe();
    const procedure = procedureOfRun(cib.status, runId);
    if (procedure !== undefined)
      yield* call('change', diff(cib, edit(cib, procedure, wall)), `${procedure.command}: ${text}`);
  });
}

/** Returns the final progress, and releases the turn. */
function* watch(run: Run, runId: string): Steps<Progress> {
  const result = yield* watchUnless(run, runId, () => false);
  invariant(!('stuck' in result), 'a command waits for an offline node until its step times out');
  return result;
}

function* watchUnless(run: Run, runId: string, isStuck: IsStuck): Steps<Progress | { readonly stuck: Procedure }> {
  for (let reported = startingStep; ; yield* call('sleep', pollMs)) {
    const seen = yield* observeOrLeave(run);
    const procedure = procedureOfRun(seen.cib.status, runId);
    const progress = procedure && progressOf(procedure);
    if (procedure === undefined || progress === undefined)
      throw refused('another command has ended this procedure; for the result, run: systole status');
    const { step, failure, data } = procedure;
    if (progress.hasEnded === true) {
      if (progress.rollback !== undefined) yield* call('sleep', rollbackResultMs);
      yield* release(run, runId, step);
      return progress;
    }
    if (failure !== undefined) {
      const cause = progress.rollback === undefined ? '' : `${progress.rollback.cause}\nThe rollback has failed too: `;
      const advice =
        data?.['remains'] ??
        'Fix the cause, and run "systole cluster cancel" to complete the rollback, or add --force to abandon it.';
      throw new SystoleError('failed', `${cause}${failure}\n${advice}`);
    }
    if (isStuck(seen, procedure)) return { stuck: procedure };
    if (isOverdue(seen, procedure)) {
      const advice = progress.rollback === undefined ? inBackground : rollbackInBackground;
      throw new SystoleError('timedOut', `timed out while ${step}. ${advice}`);
    }
    if (step !== reported) yield* call('progress', (reported = step), progress);
  }
}

function* observeOrLeave(run: Run): ReturnType<Run['observe']> {
  try {
    return yield* run.observe();
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    throw new SystoleError(error.code, `${error.message}\n${inBackground}`, { details: error.details, cause: error });
  }
}
