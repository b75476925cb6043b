/** The changes with which a daemon begins a driven procedure for a client, and executes the client's later requests. */
import type { ProcedureAction } from '@systole/api';
import {
  addProcedure,
  type Cib,
  describeProcedure,
  hasEnded,
  type Procedure,
  scopeOf,
  withOutcome,
  withoutRun,
  withProcedure,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { progressOf, startTimeoutS, withProgress } from '../driven-record.ts';
import { lifting } from '../driven-steps.ts';
import { refused, turnIsTaken } from '../run.ts';

/** @throws SystoleError `refused`, with the holder and this procedure's scope in its details, if the turn is taken. */
export function begun(cib: Cib, procedure: Procedure, resumes: (other: Procedure) => boolean): Cib {
  // A procedure that has ended keeps its turn for a few seconds, only so that its logs can be read.
  const added = addProcedure(cib, procedure, (other) => hasEnded(other) || resumes(other));
  if (!added.ok) throw turnIsTaken(added.error, scopeOf(procedure));
  return added.value;
}

/** `now` is Unix time in milliseconds. */
export function controlled(cib: Cib, procedure: Procedure, action: ProcedureAction, now: number): Cib {
  const { failure, ...rest } = procedure;
  const progress = progressOf(procedure) ?? { position: 0 };
  if (hasEnded(procedure)) return action === 'cancel' ? cib : withoutRun(cib, rest.runId);
  switch (action) {
    case 'release':
      throw refused(`${describeProcedure(procedure)} has not ended`);
    case 'abandon': {
      // Nothing else would lift the procedure's ban, which could block a failover.
      const ban = procedure.data?.['ban'];
      const ending = { result: 'abandoned', now, ...defined({ cause: progress.rollback?.cause ?? failure }) } as const;
      return withOutcome(withoutRun(ban === undefined ? cib : lifting(ban)(cib), rest.runId), procedure, ending);
    }
    case 'cancel': {
      // Clearing the failure makes the daemons try its step again.
      const retried = failure === undefined ? rest : { ...rest, deadline: Math.ceil(now / 1000) + startTimeoutS };
      return withProcedure(cib, withProgress(retried, { ...progress, isCancelled: true }));
    }
  }
}
