/** `cluster cancel`: takes the turn from the procedure that has it, undoes what can be undone, and releases it. */
import type { Procedure } from '@systole/cib';
import type { Steps } from './host.ts';
import type { Run } from './run.ts';

/** Returns sentences that say what was restored and what remains to be done. */
export function* cancel(run: Run, procedure: Procedure): Steps<readonly string[]> {
  const { kind, node, command } = procedure;
  // Fails at once without quorum, where taking the turn would keep trying.
  yield* run.begin(procedure);
  yield* run.take({ kind, node, command });
  return yield* run.rollBack();
}
