/** Selects the procedure that `cluster cancel` acts on. */
import type { StatusReport } from '@systole/api';
import { describeProcedure, hasEnded, type Procedure, proceduresIn, serviceOf } from '@systole/cib';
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
    const own = all.find((one) => serviceOf(one) === service);
    const exclusive = all.find((one) => serviceOf(one) === undefined);
    if (own !== undefined || exclusive === undefined) return own;
    throw refused(`only ${describeProcedure(exclusive)} is in progress; to cancel it, run: systole cluster cancel`);
  }
  const running = all.filter((one) => !hasEnded(one));
  const [first = all[0]] = running;
  // The procedure of a node has no other name.
  if (first === undefined || running.length <= 1 || serviceOf(first) === undefined) return first;
  const choices = running.map((one) => `systole ${cancelCommandOf(one)}  # ${describeProcedure(one)}`);
  throw refused(`several procedures are in progress; specify the service:${indented(choices)}`);
}
