/** The command's part of a driven procedure: it has the daemon begin the procedure, reports its progress, and may cancel it. */
import type { ProcedureAction } from '@systole/api';
import {
  type Configuration,
  conflictingProcedures,
  describeProcedure,
  outcomeOfRun,
  type Procedure,
  procedureOfRun,
  type ProcedureOutcome,
  type Scope,
} from '@systole/cib';
import { defined, invariant, SystoleError } from '@systole/kernel';
import { cancelled, type DrivenClaim, type Progress, progressOf, startingStep } from './driven-record.ts';
import { call, type Observation, type Steps } from './host.ts';
import { turnObstacle } from './obstacles.ts';
import { type Claim, isOnline, refused, retrying, type Run } from './run.ts';

const pollMs = 200;
/** The original command and `cluster cancel` may both be watching a rollback, and each must see its warnings. */
const cancelledResultMs = 2000;
/** Until another member has taken over a procedure whose node is offline, if it can. */
const takeoverMs = 2000;

const inBackground =
  'The cluster continues the procedure. To follow it, run "systole status" on any member; to roll it back, "systole cluster cancel".';

const rollbackInBackground =
  'The cluster continues the rollback. To follow it, run "systole status"; to abandon it, "systole --force cluster cancel".';

/** Begins a procedure, and waits for it. @throws SystoleError if it has failed, with what was rolled back. */
export function* drive(run: Run, claim: Claim, input: unknown): Steps {
  yield* begin(run, { ...claim, input });
  yield* awaitSuccess(run, run.options.runId);
}

interface Waiting {
  /** What the procedure would touch in this configuration. The default is the whole cluster. */
  readonly scopeIn?: (configuration: Configuration) => Scope | undefined;
  readonly isAwaited?: (other: Procedure) => boolean;
}

/** @throws SystoleError `refused`, with the holder and this procedure's scope in its details, if the turn is taken. */
export function begin(run: Run, claim: DrivenClaim): Steps {
  const { runId, user, isForced } = run.options;
  return retrying(function* () {
    const { status } = yield* run.observe();
    if (!status.quorate) throw new SystoleError('noQuorum', `"${claim.command}" requires quorum`);
    yield* call('begin', claim, { runId, user, isForced });
  });
}

/** Waits until no procedure conflicts with a new one of this kind. Returns one that does if it is stuck, or not `isAwaited`. */
export function* awaitFreeTurn(
  run: Run,
  kind: string,
  { scopeIn, isAwaited = () => true }: Waiting,
): Steps<Procedure | undefined> {
  for (let end: number | undefined, reported = ''; ; yield* call('sleep', pollMs)) {
    const { cib, status, now, wall } = yield* run.observe();
    const scope = scopeIn?.(cib.configuration);
    const [procedure] = conflictingProcedures(cib.status, { kind, scope });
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

function* awaitSuccess(run: Run, runId: string): Steps {
  const { rollback } = yield* watchOrCancel(run, runId);
  if (rollback !== undefined) throw new SystoleError('failed', `${rollback.cause}\nAll changes were rolled back.`);
}

const isInterruption = (error: unknown): boolean =>
  error instanceof SystoleError && error.details['isInterrupted'] === true;

/** Returns the final progress of a stored procedure. Ctrl-C cancels it. */
export function* watchOrCancel(run: Run, runId: string): Steps<Progress> {
  try {
    return yield* watch(run, runId);
  } catch (error) {
    if (!isInterruption(error)) throw error;
    yield* control(runId, 'cancel');
    return yield* watch(run, runId);
  }
}

/**
 * Rolls a procedure back as far as the online nodes can. With `--force`, it is abandoned when it has failed or cannot proceed. Returns
 * sentences about what remains to be done.
 */
export function* cancelDriven(run: Run, procedure: Procedure): Steps<readonly string[]> {
  const { runId } = procedure;
  const { isForced } = run.options;
  if (isForced && (procedure.failure !== undefined || isOverdue(yield* run.observe(), procedure)))
    return yield* abandon(procedure);
  yield* control(runId, 'cancel');
  const result = yield* watchUnless(run, runId, stuckDetector(isForced));
  if ('stuck' in result) {
    if (isForced) return yield* abandon(result.stuck);
    throw refused(
      `${result.stuck.node} is offline, and rolls the procedure back when it returns. If it is lost permanently, run: systole --force cluster cancel`,
    );
  }
  const { rollback, warnings = [] } = result;
  if (rollback === undefined) throw refused(`${describeProcedure(procedure)} has already finished`);
  if (procedure.kind === 'deploy') return ['The instances that it has restarted keep the new release.'];
  return warnings.length === 0 ? ['All its changes were rolled back.'] : warnings.map((text) => `warning: ${text}`);
}

/** After the point of no return, finishing leaves less to repair than abandoning. */
export function* abandonUnlessProgressing(run: Run, procedure: Procedure): Steps {
  const seen = yield* run.observe();
  const isStuck = procedure.failure !== undefined || isOverdue(seen, procedure) || !isOnline(seen, procedure.node);
  if (!isStuck && !run.options.isForced)
    throw refused(
      `${describeProcedure(procedure)} can no longer be rolled back, and is ${procedure.step}. Wait for it to finish, or abandon it with: systole --force cluster cancel`,
    );
  yield* control(procedure.runId, 'abandon');
}

function* abandon({ runId, step, node }: Procedure): Steps<readonly string[]> {
  yield* control(runId, 'abandon');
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

const control = (runId: string, action: ProcedureAction): Steps => retrying(() => call('control', runId, action));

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
    if (procedure === undefined || progress === undefined) return progressAfter(outcomeOfRun(seen.cib.status, runId));
    const { step, failure, data } = procedure;
    if (progress.hasEnded === true) {
      if (progress.rollback !== undefined && progress.isCancelled === true) yield* call('sleep', cancelledResultMs);
      yield* control(runId, 'release');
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

/** The result of a procedure that was released before this command had seen it end. */
function progressAfter(outcome: ProcedureOutcome | undefined): Progress {
  if (outcome === undefined || outcome.result === 'abandoned')
    throw refused('another command has ended this procedure; for the result, run: systole status');
  const { result, cause = '', reasonCode, failedOn: node } = outcome;
  const ended = { position: 0, hasEnded: true } as const;
  if (result === 'succeeded') return ended;
  if (result === 'cancelled') return { ...ended, isCancelled: true, rollback: { ...cancelled, undone: 0 } };
  const rollback = { cause, undone: 0, ...defined({ reasonCode, node }) };
  return { ...ended, rollback, ...(result === 'failed' && { hasStopped: true }) };
}

function* observeOrLeave(run: Run): ReturnType<Run['observe']> {
  try {
    return yield* run.observe();
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    throw new SystoleError(error.code, `${error.message}\n${inBackground}`, { details: error.details, cause: error });
  }
}
