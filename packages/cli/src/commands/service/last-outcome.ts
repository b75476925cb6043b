/** How `service show` describes the last procedure of a service. */
import { isOfOperation, outcomeResults, type ProcedureOutcome } from '@systole/cib';
import { epoch, printable } from '@systole/kernel';
import { formatDate } from '@systole/kernel/format-date';
import { clusterTimeZone } from '../../host/time-zone.ts';

export function outcomeRows(outcome: ProcedureOutcome | undefined): readonly (readonly string[])[] {
  if (outcome === undefined) return [];
  const { command, user, holder, endedAt, result, cause } = outcome;
  const at = formatDate('%F %T', epoch(endedAt * 1000), clusterTimeZone());
  return [
    ['last command', printable(`${command} (${user}${isOfOperation(outcome) ? '' : ` on ${holder}`})`)],
    [
      'result',
      printable(
        `${outcomeResults[result]} at ${at}${cause === undefined ? '' : `: ${cause.replaceAll(/\n\s*/g, ' ')}`}`,
      ),
    ],
  ];
}
