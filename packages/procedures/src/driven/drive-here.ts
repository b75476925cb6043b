/**
 * Executes the steps of a driven procedure in its command, if the user may not store it or another procedure has the turn. Nothing
 * continues if the command dies.
 */
import {
  applyChange,
  type Change,
  diff,
  invertChange,
  type Procedure,
  type ServiceOrigin,
  withProcedures,
  withQuorum,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { isInterruption } from '../driven-command.ts';
import { type DrivenClaim, newProcedure, type Progress, progressOf, withProgress } from '../driven-record.ts';
import type { Situation } from '../driven-steps.ts';
import { call, type Observation, type Steps } from '../host.ts';
import type { Run } from '../run.ts';
import type { Kinds, Report } from './advance.ts';
import { Driver, isRefusal, stepOrigin } from './driver.ts';

const pollMs = 200;

const situationOf = ({ cib, status, settings, remaining, wall }: Observation, procedure: Procedure): Situation => ({
  cib: withProcedures(withQuorum(cib, true), [procedure]),
  present: { now: wall, timeZone: status.timeZone ?? 'UTC' },
  remaining,
  addressOf: (node) => Object.values(settings.members.find(({ name }) => name === node)?.addresses ?? {})[0],
});

/** Returns the final progress. @throws SystoleError if the procedure can be neither finished nor rolled back. */
export function* driveHere(run: Run, claim: DrivenClaim, kinds: Kinds): Steps<Progress> {
  const driver = new Driver(claim.node, kinds);
  let procedure = newProcedure(claim, { ...run.options, holder: claim.node }, (yield* run.observe()).wall);
  for (;;) {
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
