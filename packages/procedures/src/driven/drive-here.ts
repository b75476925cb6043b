/**
 * Executes the steps of a driven procedure in its command, for clusters whose daemons cannot. The progress is not stored, so
 * nothing continues if the command dies.
 */
import {
  applyChange,
  type Change,
  diff,
  invertChange,
  type Procedure,
  type ServiceOrigin,
  withProcedure,
  withQuorum,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { isInterruption } from '../driven-command.ts';
import { type DrivenClaim, newProcedure, type Progress, progressOf, withProgress } from '../driven-record.ts';
import type { Situation } from '../driven-steps.ts';
import { call, type Observation, type Steps } from '../host.ts';
import type { Run } from '../run.ts';
import { waitForTurn } from '../take-out.ts';
import type { Kinds, Report } from './advance.ts';
import { Driver, isRefusal, stepOrigin } from './driver.ts';

const pollMs = 200;
/** A run that has the turn renews it this often. `supervise.ts` releases it soon after the renewals end. */
const renewMs = 10_000;

const situationOf = ({ cib, status, settings, remaining, wall }: Observation, procedure: Procedure): Situation => ({
  cib: withProcedure(withQuorum(cib, true), procedure),
  present: { now: wall, timeZone: status.timeZone ?? 'UTC' },
  remaining,
  addressOf: (node) => Object.values(settings.members.find(({ name }) => name === node)?.addresses ?? {})[0],
});

/** Returns the final progress. @throws SystoleError if the procedure can be neither finished nor rolled back. */
export function* driveHere(run: Run, claim: DrivenClaim, kinds: Kinds): Steps<Progress> {
  const driver = new Driver(claim.node, kinds);
  let procedure = newProcedure(claim, { ...run.options, holder: claim.node }, (yield* run.observe()).wall);
  for (let renewAt = 0; ;) {
    const progress = progressOf(procedure) ?? { position: 0 };
    if (progress.hasEnded === true) return progress;
    const seen = yield* run.observe();
    const { step, failure, deadline = Infinity } = procedure;
    if (failure !== undefined || seen.wall > deadline * 1000) {
      const problem = failure ?? `timed out while ${step}`;
      const { rollback } = progress;
      if (rollback === undefined) throw new SystoleError('timedOut', problem);
      throw new SystoleError('failed', `${rollback.cause}\nThe rollback is incomplete: ${problem}`);
    }
    if (seen.now >= renewAt) {
      renewAt = seen.now + renewMs;
      yield* run.renew();
    }
    const next = seen.status.quorate ? driver.next(situationOf(seen, procedure)) : undefined;
    if (next !== undefined && 'request' in next)
      driver.report({ key: next.key, reply: yield* call('request', next.request) });
    else if (next !== undefined && 'cib' in next) {
      const after: Procedure = next.cib.status.procedure ?? procedure;
      const change = diff(seen.cib, { ...seen.cib, configuration: next.cib.configuration });
      const result = yield* commit(run, change, `${claim.command}: ${step}`, stepOrigin(procedure, kinds));
      if (typeof result === 'object') driver.report({ key: next.key, ...result });
      if (result === true) {
        procedure = after;
        if (after.step !== step && progressOf(after)?.hasEnded !== true)
          yield* run.step(after.step, { progress: progressOf(after) });
        continue;
      }
    }
    try {
      yield* call('sleep', pollMs);
    } catch (error) {
      if (!isInterruption(error) || progress.isCancelled === true) throw error;
      procedure = withProgress(procedure, { ...progress, isCancelled: true });
    }
  }
}

/** Returns whether the change was committed, or why it never will be. */
function* commit(
  run: Run,
  change: Change,
  command: string,
  origin: ServiceOrigin | undefined,
): Steps<boolean | Omit<Report, 'key'>> {
  if (change.edits.length === 0) return true;
  try {
    yield* call('change', change, command, origin);
    return true;
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code === 'unavailable') throw error;
    if (error.code === 'permission') return { problem: error.message, code: error.code };
    if (error.code === 'timedOut') {
      const { cib } = yield* run.observe();
      return applyChange(cib, invertChange(change, cib.version)).ok;
    }
    return isRefusal(error.code, error.details) && { problem: error.message };
  }
}

/** The same with the turn, stored as release 0.6.0 stores that of a deploy, so that its daemons release it if the command dies. */
export function* driveHereWithTurn(run: Run, claim: DrivenClaim, kinds: Kinds): Steps<Progress> {
  const { kind, node, command } = claim;
  // A claim of the same kind on the same node would take over the deploy of another service.
  const isOther = ({ cib: { status } }: Observation): boolean =>
    status.procedure?.kind === kind && status.procedure.command !== command;
  if (isOther(yield* run.observe())) yield* call('progress', `waiting for the ${kind} of another service`);
  yield* run.until(`the ${kind} of another service`, (seen) => !isOther(seen));
  yield* waitForTurn(run, { kind, node, command });
  return yield* run.thenRelease(driveHere(run, claim, kinds));
}
