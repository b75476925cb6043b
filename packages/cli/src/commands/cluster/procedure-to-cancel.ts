/** Selects the procedure that `cluster cancel` acts on. */
import type { StatusReport } from '@systole/api';
import { describeProcedure, hasEnded, type Procedure, proceduresIn, scopeOf } from '@systole/cib';
import { cancelCommandOf } from '@systole/diagnostics/findings/procedure';
import { indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';

/** @throws SystoleError `refused` if the choice is ambiguous. */
export function procedureToCancel(
  status: Pick<StatusReport, 'procedure' | 'concurrent'>,
  service?: string,
): Procedure | undefined {
  const all = proceduresIn(status);
  if (service !== undefined) {
    const exclusive = all.find((one) => scopeOf(one) === undefined);
    if (exclusive === undefined) return all.find((one) => scopeOf(one)?.service === service);
    throw refused(`only ${describeProcedure(exclusive)} is in progress; to cancel it, run: systole cluster cancel`);
  }
  const running = all.filter((one) => !hasEnded(one));
  if (running.length <= 1) return running[0] ?? all[0];
  const choices = running.map((one) => `systole ${cancelCommandOf(one)}  # ${describeProcedure(one)}`);
  throw refused(`several procedures are in progress; specify the service:${indented(choices)}`);
}
