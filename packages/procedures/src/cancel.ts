/** `cluster cancel`: undoes what can be undone of a procedure, and releases its turn. */
import { diff, type Procedure } from '@systole/cib';
import { abandonUnlessProgressing, cancelDriven } from './driven-command.ts';
import { isDriven } from './driven-record.ts';
import { call, type Steps } from './host.ts';
import { released } from './record.ts';
import { retrying, rollbackNotes, type Run } from './run.ts';

/** Returns sentences that say what was restored and what remains to be done. */
export function* cancel(run: Run, procedure: Procedure): Steps<readonly string[]> {
  // Fails immediately without quorum, where an attempt would be repeated.
  yield* run.begin(procedure);
  if (isDriven(procedure)) {
    if (procedure.data?.['remains'] === undefined) return yield* cancelDriven(run, procedure);
    yield* abandonUnlessProgressing(run, procedure);
    return rollbackNotes(procedure);
  }
  return yield* retrying(function* () {
    const { cib, wall } = yield* run.begin(procedure);
    const stored = cib.status.procedure;
    if (stored === undefined) return [];
    if (stored.restoresVotes === undefined) {
      const after = released(cib, stored, { result: 'cancelled', now: wall });
      yield* call('change', diff(cib, after), `${stored.command}: cancelled`);
      return rollbackNotes(stored);
    }
    // Votes are not in the CIB, so restoring them is a step of its own.
    yield* run.take({ kind: stored.kind, node: stored.node, command: stored.command });
    return yield* run.rollBack();
  });
}
