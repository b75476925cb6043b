/** S130: a procedure never ends without its outcome, so a client that has lost its connection can find it on any member. */
import { type Cib, hasEnded, outcomeOfRun, type Procedure, proceduresIn, serviceOf } from '@systole/cib';
import { progressOf } from '@systole/procedures/driven-record';
import type { Law } from '../shared/law.ts';

function wrongOutcome({ status }: Cib, procedure: Procedure): string | undefined {
  const { runId, command, user } = procedure;
  const outcome = outcomeOfRun(status, runId);
  if (!hasEnded(procedure)) return outcome && `"${command}" has an outcome, but is still in progress`;
  if (outcome === undefined) return `"${command}" has ended without an outcome`;
  const isTrue =
    (outcome.result === 'succeeded') === (progressOf(procedure)?.rollback === undefined) &&
    outcome.user === user &&
    outcome.service === serviceOf(procedure);
  return isTrue ? undefined : `the outcome of "${command}" is wrong: ${JSON.stringify(outcome)}`;
}

export function outcomesAreStored(): Law {
  const previous = new Map<number, Cib>();
  const see: Law['see'] = (event) => {
    if (event.type !== 'cib') return undefined;
    const { cib, machine } = event;
    const before = previous.get(machine);
    previous.set(machine, cib);
    const procedures = proceduresIn(cib.status);
    const ids = (cib.status.outcomes ?? []).map(({ id }) => id);
    if (new Set(ids).size < ids.length) return 'a service or a node has two outcomes';
    // A member that adopts another copy of the CIB skips changes.
    const isNext = before?.version.epoch === cib.version.epoch && before.version.updates + 1 === cib.version.updates;
    const vanished = (isNext ? proceduresIn(before.status) : []).find(
      // A resumed procedure has a new run.
      (one) => !procedures.some(({ kind }) => kind === one.kind) && outcomeOfRun(cib.status, one.runId) === undefined,
    );
    if (vanished !== undefined && !hasEnded(vanished)) return `"${vanished.command}" was released without an outcome`;
    return procedures.map((one) => wrongOutcome(cib, one)).find((text) => text !== undefined);
  };
  return { id: 'S130', statement: 'every procedure that ends leaves its true outcome in the CIB', see };
}
